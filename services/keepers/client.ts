/** What RDS and ECS share: finding keepers (the processes that run a database instance or guest), and storing desired states in Nuwa. */

export { askStatus, listKeepers, listLiveNodes } from './discovery.ts';
export { serveHealthCheck } from './health-check.ts';
export { decodeRecord, encodeRecord, RecordStore } from './records.ts';
