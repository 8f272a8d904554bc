import { counter, gauge } from '../base/declare-metric.ts';
import type { MetricSpecs } from '../base/metrics.ts';

/** Exported by each keeper, and measured from outside the guest. The label `machine` is the guest's name; the scrape target adds the node. */
export const GUEST_METRICS = {
  running: gauge('feitian_ecs_running', '1 if the guest runs and has accepted a login, 0 if not', 'machine'),
  boots: counter('feitian_ecs_boots_total', 'Times that this keeper has booted the guest', 'machine'),
  cpuSeconds: counter('feitian_ecs_cpu_seconds_total', 'Processor time of the guest', 'machine'),
  memoryBytes: gauge('feitian_ecs_memory_bytes', 'Memory of the node that the guest uses, with its caches', 'machine'),
  diskRequests: counter('feitian_ecs_disk_requests_total', 'Requests to the disk; operation is read or write', 'machine', 'operation'),
  diskBytes: counter('feitian_ecs_disk_bytes_total', 'Bytes of these requests', 'machine', 'operation'),
  diskSeconds: counter('feitian_ecs_disk_seconds_total', 'Time that these requests took', 'machine', 'operation'),
  diskWaitSeconds: gauge('feitian_ecs_disk_wait_seconds', 'How long Pangu has been failing the requests of the disk, or 0', 'machine'),
  networkBytes: counter('feitian_ecs_network_bytes_total', 'Traffic of the guest; direction is in or out', 'machine', 'direction'),
} as const satisfies MetricSpecs;

/** Exported by each worker for the whole cluster, so that a guest whose keeper is dead is visible too. */
export const GUEST_RECORD_METRICS = {
  wanted: gauge('feitian_ecs_wanted', '1 if the guest should run, 0 if it is stopped', 'machine', 'kind'),
  quotaShare: gauge(
    'feitian_ecs_quota_share',
    'Usage of a quota group, as a share of its limit; resource is machines, cpu, memoryMiB or diskBytes',
    'group',
    'resource',
  ),
} as const satisfies MetricSpecs;
