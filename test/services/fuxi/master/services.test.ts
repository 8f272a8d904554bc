import { describe, expect, test } from 'vitest';
import { groupProblems } from '../../../../services/fuxi/core/pool/check-groups.ts';
import {
  attributesOf,
  attributesOfServices,
  capacityForJobs,
  nodeOfRegistration,
} from '../../../../services/fuxi/core/pool/registration.ts';
import type { PoolNode } from '../../../../services/fuxi/core/pool/state.ts';
import { GRACE_MS } from '../../../../services/fuxi/core/pool/take-back.ts';
import { listWaitingRequests } from '../../../../services/fuxi/core/pool/why.ts';
import { SharedCluster } from './shared-cluster.ts';

const withServices = (cpu: number, memoryMiB: number): PoolNode => {
  const attributes = { cpu: 4, memoryMiB: 4_096, ...attributesOf({ gpu: 1 }, {}), ...attributesOfServices({ cpu, memoryMiB }) };
  return nodeOfRegistration({ instance: 'a', rack: 'r', attributes }, '1') as PoolNode;
};

describe('what services take of a node', () => {
  test('jobs do not get, except the rest of a processor that services use in part', () => {
    const whole = { cpu: 4, memoryMiB: 1_000, virtual: { gpu: 1 } };
    const left = (cpu: number): number => capacityForJobs(whole, { cpu, memoryMiB: 100 }).cpu;
    expect([0, 0.1, 1, 1.2, 4, 9].map(left)).toEqual([4, 4, 3, 3, 0, 0]);
    expect(capacityForJobs(whole, { cpu: 0, memoryMiB: 100 })).toEqual({ ...whole, memoryMiB: 900 });
  });

  test('is given back by jobs: at the end of an instance, or after a time of grace', () => {
    const cluster = new SharedCluster([withServices(0, 0)], { default: { order: 'fifo' } });
    cluster.submit('short', { instances: 100, ms: 1_000 });
    cluster.submit('long', { instances: 2, ms: 3_600_000 });
    cluster.runUntil(2_500);
    expect([cluster.held('short'), cluster.held('long')]).toEqual([4, 0]);

    cluster.event({ kind: 'nodeUp', node: withServices(2, 512) });
    cluster.runUntil(4_000);
    expect(cluster.held('short')).toBe(2);
    expect(cluster.tasks.get('short')!.killed).toBe(0);
  });

  test('is taken from programs that run on', () => {
    const cluster = new SharedCluster([withServices(0, 0)]);
    cluster.submit('long', { instances: 4, ms: 3_600_000 });
    cluster.event({ kind: 'nodeUp', node: withServices(1, 64) });
    cluster.runUntil(GRACE_MS - 1);
    expect(cluster.held('long')).toBe(4);
    cluster.runUntil(GRACE_MS + 1_000);
    expect([cluster.held('long'), cluster.tasks.get('long')!.killed]).toEqual([3, 1]);
    // The capacity is the service's, and not that of the next job.
    expect(cluster.pool.nodes.get('a')!.free.cpu).toBe(0);
  });

  test('is named as the reason when nothing is left for a job', () => {
    const cluster = new SharedCluster([withServices(4, 512)]);
    cluster.submit('job', { instances: 1, ms: 1_000 });
    expect(listWaitingRequests(cluster.pool)[0]!.why).toContain('services take too much of each node that is large enough');
  });
});

test('settings of a group with a misspelt resource are refused', () => {
  expect(groupProblems(new Map([['team', { min: { cpus: 3 }, max: { memory: 10, gpu: 1 } }]]))).toEqual([
    { path: 'groups.team.min.cpus', message: 'is no resource; it is called cpu' },
    { path: 'groups.team.max.memory', message: 'is no resource; it is called memoryMiB' },
  ]);
});
