import { expect, test } from 'vitest';
import type { Instance } from '../../../../services/dayu/agent-contract.ts';
import type { Descriptor, Placement } from '../../../../services/dayu/contract.ts';
import { presentInstances, runningShareOf, withoutInstances } from '../../../../services/dayu/core/instances.ts';
import { deploymentOf, factsOf } from '../../../helpers/dayu-workflows.ts';

const resources = { cpu: 0.5, memoryMiB: 64 };
const descriptor = { name: 'shop', version: '1.0.0', roles: { web: { resources }, worker: { resources } } } as unknown as Descriptor;
const placement = (instances?: Placement['instances']): Placement => ({
  ...{ node: 'a', version: '1.0.0', configuration: 0, sinceMs: 0, why: '' },
  ...(instances ? { instances } : {}),
});
const instance = (role: string, more: Partial<Instance> = {}): Instance => ({
  ...{ application: 'shop', role, node: 'a', version: '1.0.0', state: 'healthy', ports: {}, startedAtMs: 0, restarts: 0 },
  ...more,
});
const both = [instance('web'), instance('worker')];

test.each([
  ['one of each role', undefined, both, 'all'],
  ['one that fails its health checks', undefined, [both[0]!, instance('worker', { state: 'unhealthy' })], 'all'],
  ['a process that has ended', undefined, [both[0]!, instance('worker', { state: 'failed' })], 'some'],
  ['another version', undefined, [both[0]!, instance('worker', { version: '2.0.0' })], 'some'],
  ['too few of a role', { web: 2, worker: 1 }, both, 'some'],
  ['no role that is wanted', { web: 1 }, [instance('web')], 'all'],
  ['nothing', undefined, [], 'none'],
] as const)('of what a node should run there is: %s', (_, counts, there, found) => {
  expect(runningShareOf(placement(counts), descriptor, there)).toBe(found);
});

test('a stopped service takes nothing of its nodes, and returns to them', () => {
  const earlier = [{ ...deploymentOf('1.0.0'), release: { ...deploymentOf('1.0.0').release, descriptor } }];
  const facts = { ...factsOf({}, { to: '1.0.0' }), earlier };
  const counts = { web: 2, worker: 1 };
  expect(presentInstances({ ...facts, placements: [placement(counts)] })).toEqual({ a: { counts, cpu: 1.5, memoryMiB: 192 } });
  expect(presentInstances({ ...facts, placements: [{ ...placement(counts), found: 'none' }] })).toEqual({
    a: { counts, cpu: 0, memoryMiB: 0 },
  });
  expect(withoutInstances(earlier[0]!).instances).toEqual({ web: 0, worker: 0 });
});
