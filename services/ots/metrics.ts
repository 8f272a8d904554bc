import { type ClientService, clientServiceMetrics } from '../base/client-service.ts';
import { counter, gauge } from '../base/declare-metric.ts';
import type { MetricSpecs } from '../base/metrics.ts';

/** The words from which OTS's metrics, dashboard and alerts are generated. `counted` is a note on which items the gauges count. */
export const OTS = {
  name: 'ots',
  title: 'OTS',
  about: 'tables by key',
  clients: 'DynamoDB clients',
  thing: 'table',
  contents: 'items',
  counted: 'indexes do not count',
  failingAlert: 'TablesFailing',
} as const satisfies ClientService;

/** OTS's metrics. Failed conditions, invalid requests and throttled requests all count as status 4xx. Every OTS server reports the same gauges. */
export const OTS_METRICS = {
  ...clientServiceMetrics(OTS),
  limited: counter(
    'feitian_ots_limited_requests_total',
    'Requests that were refused by a limit. kind is table or key, and name is that of the table or the id of the access key',
    'kind',
    'name',
  ),
  unfilled: gauge(
    'feitian_ots_index_unfilled',
    '1 while a new index lacks the items that were there before it, otherwise 0. The time to live has an index too',
    'table',
    'index',
  ),
  expiredAt: gauge(
    'feitian_ots_oldest_expired_timestamp_seconds',
    'When the oldest item expired that is still in a table, in seconds since 1970. Absent if none is due',
    'table',
  ),
  openTasks: gauge('feitian_ots_open_tasks', 'Exports, imports and restores that have not ended', 'kind'),
} as const satisfies MetricSpecs;
