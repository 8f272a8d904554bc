import { counter, gauge } from '../base/declare-metric.ts';
import type { MetricSpecs } from '../base/metrics.ts';

/** The label `service` is postgres, temporal, gate, oss, ots or odps. */
export const BALANCER_METRICS = {
  connections: gauge('feitian_balancer_connections', 'Open connections, by the address of their server', 'service', 'server'),
  noTarget: gauge('feitian_balancer_no_target', '1 if the service has clients on this host, but no server that can take them', 'service'),
  cut: counter(
    'feitian_balancer_cut_connections_total',
    'Connections that the balancer has cut; reason is demoted, silent or no_target',
    'service',
    'reason',
  ),
} as const satisfies MetricSpecs;
