export { askStatus, listKeepers, listLiveNodes } from './discovery.ts';
export { serveHealthCheck } from './health-check.ts';
export { decodeRecord, encodeRecord, RecordStore } from './records.ts';
