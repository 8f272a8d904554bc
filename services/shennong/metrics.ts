import { counter, gauge } from '../base/declare-metric.ts';
import type { MetricSpecs } from '../base/metrics.ts';

/** Host metrics, reported by each node's Tubo; the scrape target has the node label. Nodes of a local cluster report the same values. */
export const NODE_METRICS = {
  cpuSeconds: counter('feitian_node_cpu_seconds_total', 'CPU time of all cores, by mode: user, nice, sys, idle, irq', 'mode'),
  cpus: gauge('feitian_node_cpus', 'Number of CPU cores'),
  load: gauge('feitian_node_load1', 'Load average over one minute'),
  memoryBytes: gauge('feitian_node_memory_bytes', 'Memory; kind is available or total', 'kind'),
  diskBytes: gauge(
    'feitian_node_disk_bytes',
    "Size of the disk with Feitian's data; kind is free, total, or reserve (the free space that files leave)",
    'kind',
  ),
  networkBytes: counter(
    'feitian_node_network_bytes_total',
    'Network traffic on all interfaces, including loopback; direction is in or out. Linux only',
    'direction',
  ),
} as const satisfies MetricSpecs;

export const SHENNONG_METRICS = {
  nodeUp: gauge(
    'feitian_node_up',
    '1 if the Tubo of a node is registered, otherwise 0; absent after the node was removed from the cluster',
    'node',
    'rack',
  ),
  hangs: gauge(
    'feitian_process_hangs',
    '1 for each process that has lost its registration, and whose port is open and silent',
    'role',
    'node',
    'host',
    'pid',
  ),
  targets: gauge('feitian_shennong_targets', 'Number of targets for Prometheus'),
  events: counter('feitian_shennong_events_total', 'Anomaly records that were written, by alert', 'alert', 'status'),
  usedCpu: gauge(
    'feitian_usage_cpu_seconds',
    'Processor time that jobs had reserved, of those that ended in the last 24 hours',
    'user',
    'group',
  ),
  usedMemory: gauge('feitian_usage_memory_byte_seconds', 'Memory that these jobs had reserved, times its duration', 'user', 'group'),
  usedRead: gauge('feitian_usage_read_bytes', 'Bytes that these jobs have read', 'user', 'group'),
  usedStored: gauge('feitian_usage_stored_bytes', 'Bytes of output that these jobs have published', 'user', 'group'),
  lastSuccess: gauge(
    'feitian_scheduled_job_last_success_timestamp_seconds',
    'When a scheduled job last succeeded, as Unix time; 0 if it never has',
    'name',
    'group',
  ),
  lastDuration: gauge(
    'feitian_scheduled_job_last_duration_seconds',
    'Duration of the last successful run of a scheduled job',
    'name',
    'group',
  ),
  workflows: gauge(
    'feitian_temporal_workflows',
    'Workflow executions in Temporal, by type and status: Running, Completed, Failed, Canceled, Terminated, TimedOut',
    'type',
    'status',
  ),
} as const satisfies MetricSpecs;
