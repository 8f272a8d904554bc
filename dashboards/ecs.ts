import type { Dashboard } from '@grafana/grafana-foundation-sdk/dashboard';
import { GUEST_METRICS, GUEST_RECORD_METRICS } from '../services/ecs/metrics.ts';
import { BOOTS_MAX, DISK_WAIT_SECONDS_MAX, RECENT_BOOTS } from './alerts/ecs.ts';
import { createDashboard, type DashboardSettings } from './board.ts';
import { graph } from './panels.ts';
import { max, rate, series, sum } from './promql.ts';

const GUEST = '{{machine}}';
const OPERATION = '{{machine}}: {{operation}}';
const DISK_REQUESTS = sum(rate(GUEST_METRICS.diskRequests), 'machine', 'operation');

/** Dashboard of ECS guests. The label `machine` is a guest's name. */
export function ecsDashboard(settings: DashboardSettings): Dashboard {
  return createDashboard('ecs', 'VMs and containers', 'Virtual machines and system containers: state, load, disks and quotas.', settings, {
    panels: [
      graph({
        title: 'Running',
        description: '1 if the guest runs, and 1 if it should run (wanted). A guest that is wanted and does not run is booting or down.',
        unit: 'short',
        queries: [
          { expression: max(series(GUEST_METRICS.running), 'machine'), legend: GUEST },
          { expression: max(series(GUEST_RECORD_METRICS.wanted), 'machine'), legend: `${GUEST}, wanted` },
        ],
      }),
      graph({
        title: 'Boots',
        description: 'Boots in the last 15 minutes. Many mean that the guest or its keeper keeps crashing.',
        unit: 'short',
        limits: { red: BOOTS_MAX + 1 },
        queries: [{ expression: RECENT_BOOTS, legend: GUEST }],
      }),
      graph({
        title: 'Processors',
        description: 'Processors that the guest keeps busy. A flat line at its CPU limit means that it needs more.',
        unit: 'short',
        queries: [{ expression: sum(rate(GUEST_METRICS.cpuSeconds), 'machine'), legend: GUEST }],
      }),
      graph({
        title: 'Memory',
        description:
          'Memory of the node that the guest uses. It includes caches, so reaching the memory limit is normal. A sudden fall often means a boot.',
        unit: 'bytes',
        queries: [{ expression: max(series(GUEST_METRICS.memoryBytes), 'machine', 'node'), legend: '{{machine}} on {{node}}' }],
      }),
      graph({
        title: 'Disk requests',
        description: 'Reads and writes per second. If they suddenly fall to zero, check "Disk waits".',
        unit: 'iops',
        queries: [{ expression: DISK_REQUESTS, legend: OPERATION }],
      }),
      graph({
        title: 'Disk traffic',
        description: 'Bytes read and written per second. One guest with much traffic can slow down the disks of the others.',
        unit: 'Bps',
        queries: [{ expression: sum(rate(GUEST_METRICS.diskBytes), 'machine', 'operation'), legend: OPERATION }],
      }),
      graph({
        title: 'Disk latency',
        description: 'Average time of a request. If it rises for all guests, check the Pangu dashboard.',
        unit: 's',
        queries: [{ expression: `${sum(rate(GUEST_METRICS.diskSeconds), 'machine', 'operation')} / ${DISK_REQUESTS}`, legend: OPERATION }],
      }),
      graph({
        title: 'Disk waits',
        description: 'How long the disk has been waiting for Pangu. It should be 0. Above that, Pangu is unreachable or full.',
        unit: 's',
        limits: { red: DISK_WAIT_SECONDS_MAX },
        queries: [{ expression: max(series(GUEST_METRICS.diskWaitSeconds), 'machine'), legend: GUEST }],
      }),
      graph({
        title: 'Network',
        description: 'Bytes per second into and out of the guest. A sudden fall to zero means that it hangs or that its clients are gone.',
        unit: 'Bps',
        queries: [{ expression: sum(rate(GUEST_METRICS.networkBytes), 'machine', 'direction'), legend: '{{machine}}: {{direction}}' }],
      }),
      graph({
        title: 'Quotas',
        description:
          'Resources allocated to the guests of a quota group, as a share of its limit. At 100 %, the group gets no more of that resource.',
        unit: 'percentunit',
        limits: { red: 1 },
        queries: [{ expression: max(series(GUEST_RECORD_METRICS.quotaShare), 'group', 'resource'), legend: '{{group}}: {{resource}}' }],
      }),
    ],
  });
}
