import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type PerformanceEntry, PerformanceObserver } from 'node:perf_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Resources } from '../../services/fuxi/contract.ts';
import { seededRandom } from '../helpers/seeded-random.ts';
import { nodeOf } from '../services/fuxi/master/pool-builders.ts';
import { type Decision, SharedCluster } from '../services/fuxi/master/shared-cluster.ts';
import { type Chart, drawCharts } from './charts.ts';
import type { BenchOptions, Row } from './main.ts';

/**
 * The decisions of FuxiMaster without a network: clusters of several sizes, each with more work than it can hold. About a fifth of the containers on each node come
 * back every two seconds, and each is given to the next request. Times are processor time, so that other work on the host counts less. Figures from the paper on Fuxi (VLDB 2014), for 5,000 nodes: 0.88 ms for a request on average, and
 * 3 ms at most.
 */
const SIZES = [500, 5_000, 20_000];
const NODE: Resources = { cpu: 32, memoryMiB: 86 * 1_024, virtual: {} };
const SHAPES: [cpu: number, memoryGiB: number][] = [
  [0.5, 2],
  [1, 2],
  [1, 4],
  [2, 4],
  [2, 8],
  [4, 8],
];
const INSTANCE_MS = 10_000;
const GROUPS = {
  research: { weight: 2 },
  'research/search': { min: { cpu: 1_000 } },
  'research/ads': {},
  reports: { max: { cpu: 20_000 } },
};
const GROUP_NAMES = ['default', ...Object.keys(GROUPS)];

interface Second {
  cpu: number;
  memory: number;
  mean: number;
  worst: number;
  /** The worst event during which Node collected no garbage. */
  worstItself: number;
  longestCollection: number;
}

/** `only`: numbers of nodes. */
export async function run({ quick, say, only }: BenchOptions): Promise<Row[]> {
  const rows: Row[] = [];
  const charts: Chart[] = [];
  for (const nodes of only?.split(',').map(Number) ?? (quick ? SIZES.slice(0, 2) : SIZES)) {
    say(`${nodes} nodes …`);
    const { seconds, events, decisions } = await measure(nodes, quick ? 5 : 20);
    const mean = (read: (second: Second) => number): number => seconds.reduce((sum, second) => sum + read(second), 0) / seconds.length;
    rows.push({
      what: `${nodes} nodes, ${decisions.containers} containers`,
      figures: {
        'events a second, simulated': events / seconds.length,
        'ms for an event, mean': mean((second) => second.mean),
        'ms for an event, 99.9th percentile': decisions.late,
        'ms for an event, worst': Math.max(...seconds.map(({ worst }) => worst)),
        'ms for an event, worst without garbage collection': Math.max(...seconds.map(({ worstItself }) => worstItself)),
        'ms for a garbage collection, longest': Math.max(...seconds.map(({ longestCollection }) => longestCollection)),
        'cpu in use, %': 100 * mean(({ cpu }) => cpu),
        'memory in use, %': 100 * mean(({ memory }) => memory),
      },
    });
    charts.push(
      {
        title: `${nodes} nodes: in use, %`,
        lines: { cpu: seconds.map(({ cpu }) => 100 * cpu), memory: seconds.map(({ memory }) => 100 * memory) },
      },
      {
        title: `${nodes} nodes: ms for an event`,
        lines: { mean: seconds.map((each) => each.mean), worst: seconds.map((each) => each.worst) },
      },
    );
  }
  const path = join(tmpdir(), 'feitian-scheduler.svg');
  writeFileSync(path, drawCharts(charts));
  say(`use and decision time over the run: ${path}`);
  return rows;
}

async function measure(
  nodes: number,
  measuredSeconds: number,
): Promise<{ seconds: Second[]; events: number; decisions: { containers: number; late: number } }> {
  const random = seededRandom(1);
  const cluster = new SharedCluster(
    Array.from({ length: nodes }, (_, i) => nodeOf(`node-${i}`, NODE.cpu, { capacity: NODE, rack: `rack-${i % 50}` })),
    GROUPS,
  );
  const jobs = nodes / 5;
  for (let i = 0; i < jobs * 1.5; i++) {
    const [cpu, memoryGiB] = SHAPES[random.int(SHAPES.length)]!;
    cluster.submit(`job-${i}`, {
      instances: 1_000_000,
      // Each differs a little, so that their ends spread out.
      ms: INSTANCE_MS * (0.5 + random.next()),
      returns: true,
      quotaGroup: GROUP_NAMES[random.int(GROUP_NAMES.length)]!,
      priority: 4 + random.int(3),
      resources: { cpu, memoryMiB: memoryGiB * 1_024, virtual: {} },
    });
    if (i % 10 === 0) cluster.runUntil(cluster.nowMs + 1);
  }
  cluster.runUntil(cluster.nowMs + 2 * INSTANCE_MS);
  let decisions: Decision[] = [];
  let collections: PerformanceEntry[] = [];
  const observer = new PerformanceObserver((list) => collections.push(...list.getEntries()));
  observer.observe({ entryTypes: ['gc'] });
  const all: number[] = [];
  cluster.onDecision = (decision) => decisions.push(decision);
  const seconds: Second[] = [];
  for (let i = 0; i < measuredSeconds; i++) {
    cluster.runUntil(cluster.nowMs + 1_000);
    // Node reports collections in one turn of the event loop, and tells observers in the next.
    for (let turn = 0; turn < 3; turn++) await nextTurn();
    const times = decisions.map(({ ms }) => ms);
    seconds.push({
      ...useOf(cluster),
      mean: times.reduce((sum, ms) => sum + ms, 0) / times.length,
      worst: largest(times),
      worstItself: largest(withoutCollections(decisions, collections)),
      longestCollection: largest(collections.map(({ duration }) => duration)),
    });
    for (const ms of times) all.push(ms);
    decisions = [];
    collections = [];
  }
  observer.disconnect();
  all.sort((a, b) => a - b);
  return {
    seconds,
    events: all.length,
    decisions: { containers: cluster.pool.containers.size, late: all[Math.floor(all.length * 0.999)]! },
  };
}

const largest = (values: readonly number[]): number => values.reduce((most, value) => Math.max(most, value), 0);

/** Times of decisions during which there was no collection. Both lists are in the order of time. */
function withoutCollections(decisions: readonly Decision[], collections: readonly PerformanceEntry[]): number[] {
  let next = 0;
  return decisions.flatMap(({ startedAtMs, endedAtMs, ms }) => {
    while (next < collections.length && collections[next]!.startTime < startedAtMs) next++;
    return next < collections.length && collections[next]!.startTime <= endedAtMs ? [] : [ms];
  });
}

function useOf({ pool }: SharedCluster): { cpu: number; memory: number } {
  let [cpu, memoryMiB] = [0, 0];
  for (const { free } of pool.nodes.values()) {
    cpu += NODE.cpu - free.cpu;
    memoryMiB += NODE.memoryMiB - free.memoryMiB;
  }
  return { cpu: cpu / (NODE.cpu * pool.nodes.size), memory: memoryMiB / (NODE.memoryMiB * pool.nodes.size) };
}
