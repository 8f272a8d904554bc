import { GUEST_METRICS, GUEST_RECORD_METRICS } from '../../services/ecs/metrics.ts';
import { max, series, sum } from '../promql.ts';
import type { AlertGroup } from './alert.ts';

/** Longest wait of a guest's disk for Pangu that raises no alert. Longer than Pangu needs to replace a master or a chunk server. */
export const DISK_WAIT_SECONDS_MAX = 60;
/** Most boots in 15 minutes that raise no alert. Allows for a few manual restarts. */
export const BOOTS_MAX = 5;

const BOOTS = series(GUEST_METRICS.boots);
const SEEN_BOOTS = `increase(${BOOTS}[15m])`;
/** A new keeper (the process that runs a guest) may boot the guest before Prometheus first scrapes it. `increase` misses that boot, so add it. */
const FIRST_BOOT = `(clamp_max(min_over_time(${BOOTS}[15m]), 1) unless ${BOOTS} offset 15m)`;
/** Boots of each guest in the last 15 minutes, summed over its keepers. Rounded, because `increase` extrapolates. */
export const RECENT_BOOTS = `round(${sum(`(${SEEN_BOOTS} + ${FIRST_BOOT}) or ${SEEN_BOOTS} or ${FIRST_BOOT}`, 'machine')})`;

export const ecsAlerts: AlertGroup = {
  name: 'feitian-ecs',
  alerts: [
    {
      name: 'MachineDown',
      // The label `machine` is the guest's name. `max`: every worker reports `wanted`, and during a move two keepers report `running`.
      expression: `${max(series(GUEST_RECORD_METRICS.wanted), 'machine')} == 1 unless ${max(series(GUEST_METRICS.running), 'machine')} == 1`,
      // Longer than a boot, or a start on another node.
      for: '5m',
      severity: 'critical',
      summary: 'The guest {{ $labels.machine }} is down',
      description: 'It should run, but for five minutes no keeper has reported a guest that runs and has accepted a login.',
    },
    {
      name: 'MachineDiskWaits',
      expression: `${max(series(GUEST_METRICS.diskWaitSeconds), 'machine')} > ${DISK_WAIT_SECONDS_MAX}`,
      severity: 'critical',
      summary: 'The disk of the guest {{ $labels.machine }} has waited {{ $value | humanizeDuration }} for Pangu',
      description: 'Pangu is unreachable or full. No request fails, and all continue when Pangu works again. Do not restart the guest.',
    },
    {
      name: 'MachineKeepsBooting',
      expression: `${RECENT_BOOTS} > ${BOOTS_MAX}`,
      severity: 'warning',
      summary: 'The guest {{ $labels.machine }} has booted {{ $value }} times in 15 minutes',
      description: 'The guest or its keeper keeps crashing or restarting. Each crash loses what the guest has not synced.',
    },
  ],
};
