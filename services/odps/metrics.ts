import { counter, gauge, histogram } from '../base/declare-metric.ts';
import type { MetricSpecs } from '../base/metrics.ts';

/** ODPS metrics. Clients' queries on the emulated Postgres catalogue are not counted. */
export const ODPS_METRICS = {
  queries: counter(
    'feitian_odps_queries_total',
    'Queries and changes of tables that ended, by result: done, or the code of the error, which is Internal if the service is to blame',
    'result',
  ),
  running: gauge('feitian_odps_queries_running', 'Queries and changes of tables whose result is being computed'),
  querySeconds: histogram('feitian_odps_query_duration_seconds', 'Time from the text of a query to its result, without sending it'),
  readBytes: counter('feitian_odps_read_bytes_total', 'Bytes of files and tables that this process has read for queries'),
  clients: gauge('feitian_odps_clients', 'Connections of Postgres clients'),
  usedShare: gauge(
    'feitian_odps_used_share',
    'How much is used of what queries may have, from 0 to 1: memory, disk for what does not fit in memory, and connections',
    'what',
  ),
} as const satisfies MetricSpecs;
