import { expect, test } from 'vitest';
import type { Random } from '../../../../services/base/random.ts';
import { mayGrow } from '../../../../services/fuxi/core/pool/groups.ts';
import { allQueues, compareRequesters, isWithinMinimum } from '../../../../services/fuxi/core/pool/queues.ts';
import { LOCALITY_WAIT_MS } from '../../../../services/fuxi/core/pool/schedule.ts';
import type { Pool } from '../../../../services/fuxi/core/pool/state.ts';
import { GRACE_MS } from '../../../../services/fuxi/core/pool/take-back.ts';
import { listWaitingRequests } from '../../../../services/fuxi/core/pool/why.ts';
import type { GroupSettings } from '../../../../services/fuxi/groups-contract.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { seeds } from '../../../helpers/seeds.ts';
import { nodeOf } from './pool-builders.ts';
import { SharedCluster, type TaskOptions } from './shared-cluster.ts';

/** Clusters, groups and jobs from a seed. A failure names the seed. */
const SEEDS = seeds(24);
/** Containers are asked back at most once a second. */
const PATIENCE_MS = GRACE_MS + 2_000;

const GROUPS = ['a', 'b', 'c/x', 'c/y', 'default', 'unset', 'a/unset'];

function settingsFrom({ int }: Random, cpus: number): Record<string, GroupSettings> {
  const settings: Record<string, GroupSettings> = { c: { weight: 1 + int(3), order: int(2) === 0 ? 'fifo' : 'fair' } };
  for (const name of GROUPS.slice(0, 4)) {
    // All minima together are at most half of the cluster.
    const min = int(2) === 0 ? { min: { cpu: int(Math.floor(cpus / 8) + 1) } } : {};
    const max = int(4) === 0 ? { max: { cpu: 2 + int(cpus) } } : {};
    settings[name] = { ...min, ...max, weight: 1 + int(4) };
  }
  return settings;
}

function taskFrom({ int }: Random): TaskOptions {
  const cpu = [0.5, 1, 1, 2][int(4)]!;
  const instances = 1 + int(30);
  // Some of these nodes may not exist.
  const near = Array.from({ length: instances }, () => [`node-${int(8)}`, `node-${int(8)}`]);
  return {
    instances,
    ...(int(2) === 0 ? { near, farMs: 100 } : {}),
    ms: [50, 500, 3_000, 60_000][int(4)]!,
    quotaGroup: GROUPS[int(GROUPS.length)]!,
    priority: 4 + int(3),
    gang: int(8) === 0,
    resources: { cpu, memoryMiB: 128 * (1 + int(8)), virtual: {} },
  };
}

/** What must hold at all times. */
function assertBooks({ pool }: SharedCluster): void {
  for (const { id, free } of pool.nodes.values())
    if (free.cpu < -1e-9 || free.memoryMiB < -1e-9) throw new Error(`${id} has too little: ${JSON.stringify(free)}`);
  for (const group of pool.groups.groups) {
    let cpu = 0;
    for (const { resources, requester } of pool.containers.values())
      if (pool.requesters.get(requester)!.group.path.includes(group)) cpu += 1_000 * resources.cpu;
    if ((group.used.get('cpu') ?? 0) !== cpu) throw new Error(`${group.name} uses cpu ${cpu}, and not ${group.used.get('cpu')}`);
  }
  for (const { name, settings, used } of pool.groups.groups)
    for (const [resource, max] of Object.entries(settings.max ?? {}))
      if ((used.get(resource) ?? 0) > max * 1_000) throw new Error(`${name} uses ${used.get(resource)} of ${resource}, above its maximum`);
}

/** Since when a request that the minimum covers has waited for its next container. */
class Watch {
  readonly #since = new Map<string, { what: string; atMs: number }>();

  check({ pool, nowMs }: SharedCluster): void {
    for (const group of pool.groups.groups) {
      const first = [...group.queues.values()]
        .flatMap(({ requesters }) => requesters)
        .sort(compareRequesters)
        .find((each) => isWithinMinimum(each) && mayGrow(each.group, each.load));
      const what = first ? `container ${first.turn} of ${first.key}` : '';
      const known = this.#since.get(group.name);
      if (known?.what !== what) this.#since.set(group.name, { what, atMs: nowMs });
      else if (what !== '' && nowMs - known.atMs > PATIENCE_MS)
        throw new Error(`${what} is owed since ${known.atMs}, and it is ${nowMs}: ${describe(pool)}`);
    }
  }
}

/** A request that fits on a node waits only for one that has its input. */
class FitWatch {
  readonly #since = new Map<string, number>();

  check({ pool, nowMs }: SharedCluster): void {
    const fitting = new Set<string>();
    for (const { requesters, shape, group, load } of allQueues(pool))
      for (const { key, turn, gang } of requesters)
        if (shape.freeCount > 0 && mayGrow(group, load) && !gang) fitting.add(`container ${turn} of ${key}`);
    for (const what of this.#since.keys()) if (!fitting.has(what)) this.#since.delete(what);
    for (const what of fitting) {
      const sinceMs = this.#since.get(what) ?? nowMs;
      this.#since.set(what, sinceMs);
      if (nowMs - sinceMs > LOCALITY_WAIT_MS) throw new Error(`${what} fits since ${sinceMs}, and it is ${nowMs}: ${describe(pool)}`);
    }
  }
}

function describe(pool: Pool): string {
  const nodes = [...pool.nodes.values()].map(
    ({ id, free, capacity, keptFor }) => `${id} has ${free.cpu} of ${capacity.cpu} cpu${keptFor ? ` for ${keptFor.key}` : ''}`,
  );
  const groups = [...pool.groups.groups].map(
    ({ name, used, settings }) => `${name} uses ${used.get('cpu')} of ${JSON.stringify(settings)}`,
  );
  return [...nodes, ...groups, ...listWaitingRequests(pool).map((each) => JSON.stringify(each))].join('\n');
}

function run(seed: number, onStep: (cluster: SharedCluster) => void): SharedCluster {
  const random = seededRandom(seed);
  const nodes = Array.from({ length: 2 + random.int(6) }, (_, i) => nodeOf(`node-${i}`, 4 + random.int(5)));
  const cpus = nodes.reduce((sum, { capacity }) => sum + capacity.cpu, 0);
  const cluster = new SharedCluster(nodes, settingsFrom(random, cpus));
  for (let i = 0; i < 60; i++) {
    cluster.submit(`task-${i}`, taskFrom(random));
    cluster.runUntil(cluster.nowMs + random.int(2_000), () => onStep(cluster));
    onStep(cluster);
  }
  return cluster;
}

function underSeed(check: (seed: number) => void): void {
  for (let seed = 0; seed < SEEDS; seed++)
    try {
      check(seed);
    } catch (error) {
      throw new Error(`seed ${seed}: ${String(error)}`, { cause: error });
    }
}

test('no node and no maximum is exceeded, and a group waits for its minimum at most for the grace period', () => {
  underSeed((seed) => {
    const watch = new Watch();
    run(seed, (cluster) => {
      assertBooks(cluster);
      watch.check(cluster);
    });
  });
});

test('a request that fits gets a container, at the latest after the time in which it waits for a near node', () => {
  let near = 0;
  underSeed((seed) => {
    const watch = new FitWatch();
    const { tasks } = run(seed, (cluster) => watch.check(cluster));
    for (const { wereNear } of tasks.values()) near += wereNear;
  });
  expect(near).toBeGreaterThan(0);
});

test('all work gets done, and only a minimum has programs killed', () => {
  let killed = 0;
  underSeed((seed) => {
    const cluster = run(seed, () => {});
    cluster.runUntil(cluster.nowMs + 24 * 3_600_000);
    const open = [...cluster.tasks.values()].filter(({ done, options }) => done < options.instances);
    // A gang can need more than its group may use, or than all nodes have.
    if (open.some(({ options }) => !options.gang)) throw new Error(describe(cluster.pool));
    const killedHere = [...cluster.tasks.values()].reduce((sum, task) => sum + task.killed, 0);
    if ([...cluster.pool.groups.groups].every(({ settings }) => !settings.min?.cpu)) expect(killedHere).toBe(0);
    killed += killedHere;
  });
  expect(killed).toBeGreaterThan(0);
});

test('groups do not take back from each other for ever', () => {
  underSeed((seed) => {
    const random = seededRandom(seed);
    const nodes = Array.from({ length: 2 + random.int(6) }, (_, i) => nodeOf(`node-${i}`, 4 + random.int(5)));
    const cpus = nodes.reduce((sum, { capacity }) => sum + capacity.cpu, 0);
    const cluster = new SharedCluster(nodes, settingsFrom(random, cpus));
    // No program ends by itself, so all that moves was taken back.
    for (let i = 0; i < 20; i++) cluster.submit(`task-${i}`, { ...taskFrom(random), ms: 48 * 3_600_000 });
    cluster.runUntil(120_000);
    const booksOf = () => [...cluster.pool.containers.keys()].sort();
    const before = booksOf();
    cluster.runUntil(300_000);
    expect(booksOf()).toEqual(before);
  });
});

test('after a restart of FuxiMaster the allocations are the same', () => {
  underSeed((seed) => {
    const cluster = run(seed, () => {});
    const booksOf = () => [...cluster.pool.containers.values()].map(({ id, node, requester }) => `${id} ${node} ${requester}`);
    const before = booksOf();
    cluster.restartFuxiMaster();
    assertBooks(cluster);
    const containers = booksOf();
    // Where the old one kept a node for a request, the new one can grant more.
    expect(containers.filter((container) => container.includes('.e1.')).sort()).toEqual(before.sort());
  });
});

test('the same events give the same decisions', () => {
  const trace = () => {
    const steps: string[] = [];
    run(3, ({ nowMs, pool }) => steps.push(`${nowMs} ${[...pool.containers.keys()].join()}`));
    return steps;
  };
  expect(trace()).toEqual(trace());
});
