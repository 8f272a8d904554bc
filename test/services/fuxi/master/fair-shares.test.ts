/** Nobody starves beside a wide job, without any setting. */
import { describe, expect, test } from 'vitest';
import { applyPoolEvent } from '../../../../services/fuxi/core/pool/events.ts';
import type { GroupSettings } from '../../../../services/fuxi/groups-contract.ts';
import { groupStates } from '../../../../services/fuxi/master/ops/groups.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';
import { ask, grants, nodeOf, poolOf, scheduled } from './pool-builders.ts';
import { SharedCluster, type TaskOptions } from './shared-cluster.ts';

const HOUR_MS = 3_600_000;
const INSTANCE_MS = 30_000;
const cpus = (cpu: number) => ({ cpu, memoryMiB: 256, virtual: {} });

/** Four nodes of four CPUs, which a job could fill for an hour. */
function filledCluster(groups: Record<string, GroupSettings> = {}, wide: Partial<TaskOptions> = {}): SharedCluster {
  const cluster = new SharedCluster(
    [0, 1, 2, 3].map((i) => nodeOf(`node-${i}`, 4)),
    groups,
  );
  cluster.submit('wide', { instances: (16 * HOUR_MS) / INSTANCE_MS, ms: INSTANCE_MS, ...wide });
  cluster.runUntil(1_000);
  return cluster;
}

function waitOf(cluster: SharedCluster, options: Partial<TaskOptions> = {}): number {
  const submittedAtMs = cluster.nowMs;
  cluster.submit('small', { instances: 1, ms: 1_000, ...options });
  cluster.runUntil(Number.POSITIVE_INFINITY);
  return cluster.tasks.get('small')!.endedAtMs! - 1_000 - submittedAtMs;
}

describe('a small job starts within the time of one instance of a wide one', () => {
  test.each<[string, Partial<TaskOptions>]>([
    ['in the same group', {}],
    ['in another group', { quotaGroup: 'ads' }],
    ['if it needs a whole node', { resources: cpus(4) }],
  ])('%s', (_, options) => {
    expect(waitOf(filledCluster(), options)).toBeLessThanOrEqual(INSTANCE_MS);
  });

  test('if their group is at its maximum', () => {
    const cluster = filledCluster({ sales: { max: { cpu: 8 } } }, { quotaGroup: 'sales' });
    expect(waitOf(cluster, { quotaGroup: 'sales' })).toBeLessThanOrEqual(INSTANCE_MS);
  });

  test('if an earlier job has instances of a day', () => {
    const cluster = new SharedCluster([nodeOf('node', 8)]);
    cluster.submit('training', { instances: 4, ms: 24 * HOUR_MS });
    cluster.submit('wide', { instances: 1_000, ms: INSTANCE_MS });
    cluster.runUntil(1_000);
    expect(waitOf(cluster)).toBeLessThanOrEqual(INSTANCE_MS);
  });

  test('but not with a lower priority, or in a group that asks for the order of submission', () => {
    expect(waitOf(filledCluster(), { priority: 4 })).toBeGreaterThan(HOUR_MS - INSTANCE_MS);
    const inOrder = filledCluster({ sales: { order: 'fifo' } }, { quotaGroup: 'sales/north' });
    expect(waitOf(inOrder, { quotaGroup: 'sales/north' })).toBeGreaterThan(HOUR_MS - INSTANCE_MS);
  });
});

test('the 60 small jobs of two teams get their shares at once', () => {
  const cluster = filledCluster({}, { quotaGroup: 'sales' });
  for (let i = 0; i < 60; i++) cluster.submit(`small-${i}`, { instances: 1, ms: HOUR_MS, quotaGroup: i % 2 ? 'ads' : 'web' });
  cluster.runUntil(2 * INSTANCE_MS);
  expect(['sales', 'ads', 'web'].map((group) => cluster.held(group)).sort()).toEqual([5, 5, 6]);
});

test('generated small jobs start in time, kill nothing, and make all work take at most 5 % longer than in the order of submission', () => {
  for (let round = 0; round < seeds(16); round++) {
    const play = (groups: Record<string, GroupSettings>, teams: string[]) => {
      const { int } = seededRandom(RUN_SEED + round);
      const cluster = filledCluster(groups);
      for (let i = 0; i < 30; i++) {
        const quotaGroup = teams[int(6) % teams.length];
        cluster.submit(`small-${i}`, { instances: 1, ms: 1_000 + int(20_000), resources: cpus([0.5, 1, 2][int(3)]!), quotaGroup });
        cluster.runUntil(cluster.nowMs + 20_000 + int(100_000));
      }
      cluster.runUntil(Number.POSITIVE_INFINITY);
      return { tasks: [...cluster.tasks.values()], totalMs: Math.max(...[...cluster.tasks.values()].map(({ endedAtMs }) => endedAtMs!)) };
    };
    const { tasks, totalMs } = play({}, ['default', 'ads', 'web']);
    const waits = tasks.slice(1).map(({ startedAtMs, endedAtMs, options }) => endedAtMs! - options.ms - startedAtMs);
    expect(Math.max(...waits), `round ${round}`).toBeLessThanOrEqual(INSTANCE_MS);
    expect(tasks.filter(({ killed }) => killed > 0)).toEqual([]);
    expect(totalMs / play({ default: { order: 'fifo' } }, ['default']).totalMs).toBeLessThanOrEqual(1.05);
  }
});

test('a job with several tasks gets one container before the next job gets any', () => {
  const pool = poolOf({});
  for (const task of ['a', 'b', 'c']) ask(pool, 'first', { task, jobStartedAtMs: 1 });
  ask(pool, 'first/d', { jobStartedAtMs: 1 });
  ask(pool, 'second', { jobStartedAtMs: 2 });
  applyPoolEvent(pool, { kind: 'nodeUp', node: nodeOf('node', 2) });
  expect(Object.keys(grants(scheduled(pool)))).toEqual(['first', 'second']);
});

test('a group without settings is listed under its name while it has jobs, and the settings of `default` cover it', () => {
  const cluster = new SharedCluster([nodeOf('node', 8)], { default: { max: { cpu: 4 } }, research: {} });
  const containers = () => Object.fromEntries(groupStates(cluster).map(({ name, containers }) => [name, containers]));
  for (const quotaGroup of ['ads', 'web', 'research/search']) cluster.submit(quotaGroup, { instances: 2, ms: 1_000, quotaGroup });
  cluster.submit('late', { instances: 1, ms: 1_000, quotaGroup: 'late' });
  expect(containers()).toEqual({ default: 4, ads: 2, web: 2, late: 0, research: 2, 'research/search': 2 });
  cluster.runUntil(Number.POSITIVE_INFINITY);
  expect(containers()).toEqual({ default: 0, research: 0 });
  expect(cluster.pool.jobs.size).toBe(0);
});
