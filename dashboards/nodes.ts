import type { Dashboard } from '@grafana/grafana-foundation-sdk/dashboard';
import { TUBO_METRICS } from '../services/fuxi/metrics.ts';
import { NODE_METRICS, SHENNONG_METRICS } from '../services/shennong/metrics.ts';
import { createDashboard, type DashboardSettings, labelVariable } from './board.ts';
import { PROCESS_METRICS, TEMPORAL_SCRAPE_INTERVAL } from './external-metrics.ts';
import { graph, stat } from './panels.ts';
import { like, max, not, rate, series, shareOf, sum } from './promql.ts';

const SELECTED = { node: like('$node') };
/** Legend for a process. Cluster-wide processes (masters, workers, Nuwa) have no node label. */
const PROCESS = '{{role}} {{node}}';

/** Dashboard of the resources of each node, and of how much each process uses. */
export function nodesDashboard(settings: DashboardSettings): Dashboard {
  const usedShare = (metric: typeof NODE_METRICS.diskBytes | typeof NODE_METRICS.memoryBytes, kind: string) =>
    `1 - ${shareOf(series(metric, { ...SELECTED, kind }), series(metric, { ...SELECTED, kind: 'total' }), 'kind')}`;
  return createDashboard('nodes', 'Nodes', 'The resources of each node, and how much each process uses.', settings, {
    choices: [labelVariable('node', 'node', SHENNONG_METRICS.nodeUp)],
    panels: [
      stat({
        title: 'Up',
        description: '1 if the agent of the node is registered. 0 means that its processes have died or that it cannot be reached.',
        unit: 'short',
        limits: { orange: 1, red: 0.5 },
        valueTexts: { 0: 'down', 1: 'up' },
        expression: max(series(SHENNONG_METRICS.nodeUp, SELECTED), 'node'),
      })
        .span(24)
        .displayName(`\${__field.labels.node}`),
      graph({
        title: 'Processors used',
        description: 'Share of CPU time in use. All nodes of a local cluster run on one host and show the same value.',
        unit: 'percentunit',
        limits: { red: 0.95 },
        queries: [
          {
            expression: `1 - ${sum(rate(NODE_METRICS.cpuSeconds, { ...SELECTED, mode: 'idle' }), 'node')} / ${sum(rate(NODE_METRICS.cpuSeconds, SELECTED), 'node')}`,
            legend: '{{node}}',
          },
        ],
      }),
      graph({
        title: 'Load for each processor',
        description:
          'Load average over one minute, divided by the number of CPU cores. Above 1 some processes wait; above 3 everything is slow.',
        unit: 'short',
        limits: { orange: 1.5, red: 3 },
        queries: [{ expression: `${series(NODE_METRICS.load, SELECTED)} / ${series(NODE_METRICS.cpus, SELECTED)}`, legend: '{{node}}' }],
      }),
      graph({
        title: 'Memory used',
        description: 'Share of memory in use, without caches that can be freed. Near 100 % the system kills processes.',
        unit: 'percentunit',
        limits: { orange: 0.85, red: 0.95 },
        queries: [{ expression: usedShare(NODE_METRICS.memoryBytes, 'available'), legend: '{{node}}' }],
      }),
      graph({
        title: 'Disk used',
        description: 'Used share of the disk with the data of Feitian. A node with a full disk gets no new replicas.',
        unit: 'percentunit',
        limits: { orange: 0.8, red: 0.9 },
        queries: [{ expression: usedShare(NODE_METRICS.diskBytes, 'free'), legend: '{{node}}' }],
      }),
      graph({
        title: 'Network',
        description: 'Bytes per second on all interfaces, including loopback. Linux only.',
        unit: 'Bps',
        queries: [{ expression: sum(rate(NODE_METRICS.networkBytes, SELECTED), 'node', 'direction'), legend: '{{node}} {{direction}}' }],
      }),
      graph({
        title: 'Processor time of processes',
        description: 'CPU cores that each process uses. A Node process that stays at 1 is at its limit.',
        unit: 'short',
        limits: { red: 1 },
        minStep: TEMPORAL_SCRAPE_INTERVAL,
        queries: [{ expression: sum(rate(PROCESS_METRICS.cpuSeconds, { ...SELECTED, role: not('') }), 'role', 'node'), legend: PROCESS }],
      }),
      graph({
        title: 'Memory of processes',
        description: 'Memory of each process. If it rises without end, the process has a memory leak.',
        unit: 'bytes',
        queries: [
          { expression: sum(series(PROCESS_METRICS.memoryBytes, { ...SELECTED, role: not('') }), 'role', 'node'), legend: PROCESS },
        ],
      }),
      graph({
        title: 'Event loop lag, 99th percentile',
        description:
          'Delay of the event loop. It is measured every 0.05 s, so an idle process shows about that value. Above 0.1 s a process blocks the loop, or the host is overloaded.',
        unit: 's',
        limits: { orange: 0.1, red: 1 },
        queries: [{ expression: max(series(PROCESS_METRICS.eventLoopLagSeconds, SELECTED), 'role', 'node'), legend: PROCESS }],
      }),
      graph({
        title: 'Sick nodes and processes that hang',
        description:
          '1 for a node where attempts fail or the disk is very slow, and for a process that has lost its session and does not answer.',
        unit: 'short',
        queries: [
          { expression: max(series(TUBO_METRICS.sick, SELECTED), 'node'), legend: '{{node}} is sick' },
          { expression: max(series(SHENNONG_METRICS.hangs), 'role', 'node'), legend: `${PROCESS} hangs` },
        ],
      }),
    ],
  });
}
