import { counter, gauge, histogram } from '../base/declare-metric.ts';
import type { MetricSpecs } from '../base/metrics.ts';

/**
 * Metrics of the router. The label `service` is a role of the `application`. Both are empty for requests to an unknown host name. Requests for OTS
 * tables have the service `ots` and no application.
 */
export const ROUTER_METRICS = {
  requests: counter(
    'feitian_router_requests_total',
    'Requests that ended, by class of their status: 1xx for upgraded and TCP connections, 2xx, 3xx, 4xx, 5xx, or cut if there was no complete answer; version is that of the last instance that got it',
    'application',
    'service',
    'version',
    'status',
  ),
  requestSeconds: histogram(
    'feitian_router_request_duration_seconds',
    'Time from the headers of a request to the end of its answer; without upgraded connections',
    'application',
    'service',
  ),
  underWay: gauge(
    'feitian_router_requests_under_way',
    'Requests, upgraded and TCP connections that an instance is handling now',
    'application',
    'service',
  ),
  retries: counter(
    'feitian_router_retries_total',
    'Requests that were sent to another instance, because the first one refused or cut the connection, or was frozen',
    'application',
    'service',
  ),
} as const satisfies MetricSpecs;
