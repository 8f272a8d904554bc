import type { Metric } from './promql.ts';

/**
 * Metrics declared by other programs. Feitian's own metrics come from each service's `metrics.ts`. Of Temporal's, Prometheus keeps only those of this
 * file: after a change, `npm run docs` updates infra/prometheus/prometheus.yml.
 */
type ExternalMetrics = Readonly<Record<string, Metric>>;

export const PROMETHEUS_METRICS = {
  up: { kind: 'gauge', name: 'up' },
  startSeconds: { kind: 'gauge', name: 'process_start_time_seconds' },
  alerts: { kind: 'gauge', name: 'ALERTS', labels: ['alertname', 'alertstate', 'severity'] },
} as const satisfies ExternalMetrics;

export const ALERTMANAGER_METRICS = {
  failed: { kind: 'counter', name: 'alertmanager_notifications_failed_total', labels: ['integration'] },
} as const satisfies ExternalMetrics;

/** Metrics that prom-client exports for every Node process. */
export const PROCESS_METRICS = {
  cpuSeconds: { kind: 'counter', name: 'process_cpu_seconds_total' },
  memoryBytes: { kind: 'gauge', name: 'process_resident_memory_bytes' },
  eventLoopLagSeconds: { kind: 'gauge', name: 'nodejs_eventloop_lag_p99_seconds' },
} as const satisfies ExternalMetrics;

/** As in infra/prometheus/prometheus.yml. */
export const TEMPORAL_SCRAPE_INTERVAL = '10s';

/** Metrics of the Temporal server, from its own endpoint. */
export const TEMPORAL_SERVER_METRICS = {
  requests: { kind: 'counter', name: 'service_requests', labels: ['operation', 'service_name', 'namespace'] },
  errors: { kind: 'counter', name: 'service_error_with_type', labels: ['operation', 'service_name', 'error_type'] },
  latencySeconds: { kind: 'histogram', name: 'service_latency', labels: ['operation', 'service_name'] },
  databaseRequests: { kind: 'counter', name: 'persistence_requests', labels: ['operation', 'service_name'] },
  databaseLatencySeconds: { kind: 'histogram', name: 'persistence_latency', labels: ['operation', 'service_name'] },
  shards: { kind: 'gauge', name: 'numshards_gauge' },
  queueLatencySeconds: { kind: 'histogram', name: 'task_latency_queue', labels: ['operation', 'service_name'] },
} as const satisfies ExternalMetrics;

/** Metrics of the Temporal SDK, from processes that run workflows or activities. */
export const TEMPORAL_SDK_METRICS = {
  workflowTaskWaitSeconds: {
    kind: 'histogram',
    name: 'temporal_workflow_task_schedule_to_start_latency',
    labels: ['task_queue', 'namespace'],
  },
  workflowTaskSeconds: { kind: 'histogram', name: 'temporal_workflow_task_execution_latency', labels: ['task_queue', 'workflow_type'] },
  workflowTasksFailed: { kind: 'counter', name: 'temporal_workflow_task_execution_failed', labels: ['workflow_type', 'failure_reason'] },
  workflowSeconds: { kind: 'histogram', name: 'temporal_workflow_endtoend_latency', labels: ['workflow_type'] },
  activityWaitSeconds: { kind: 'histogram', name: 'temporal_activity_schedule_to_start_latency', labels: ['task_queue'] },
  activitySeconds: { kind: 'histogram', name: 'temporal_activity_execution_latency', labels: ['activity_type', 'task_queue'] },
  activitiesFailed: { kind: 'counter', name: 'temporal_activity_execution_failed', labels: ['activity_type'] },
  slotsUsed: { kind: 'gauge', name: 'temporal_worker_task_slots_used', labels: ['worker_type', 'task_queue'] },
  slotsAvailable: { kind: 'gauge', name: 'temporal_worker_task_slots_available', labels: ['worker_type', 'task_queue'] },
  cached: { kind: 'gauge', name: 'temporal_sticky_cache_size', labels: ['task_queue'] },
  requests: { kind: 'counter', name: 'temporal_request', labels: ['operation'] },
  requestSeconds: { kind: 'histogram', name: 'temporal_request_latency', labels: ['operation'] },
} as const satisfies ExternalMetrics;
