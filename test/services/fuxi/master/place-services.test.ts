import { describe, expect, test } from 'vitest';
import { applyPoolEvent } from '../../../../services/fuxi/core/pool/events.ts';
import { type PresentInstances, placeServices, type ServiceRole } from '../../../../services/fuxi/core/pool/place-services.ts';
import type { Pool, PoolNode } from '../../../../services/fuxi/core/pool/state.ts';
import { ask, nodeOf, poolOf, scheduled } from './pool-builders.ts';

const web = (count: number, more: Partial<ServiceRole> = {}): ServiceRole => ({
  ...{ name: 'web', count, cpu: 1, memoryMiB: 64, onePerNode: false },
  ...more,
});
const running = (count: number): PresentInstances => ({ counts: { web: count }, cpu: count, memoryMiB: 64 * count });

/** Six nodes of two processors in three racks. */
function cluster(...changes: (Partial<PoolNode> & { id: string })[]): Pool {
  const pool = poolOf({});
  for (const [i, id] of ['a1', 'a2', 'b1', 'b2', 'c1', 'c2'].entries())
    applyPoolEvent(pool, { kind: 'nodeUp', node: nodeOf(id, 2, { rack: 'abc'[i >> 1]!, ...changes.find((change) => change.id === id) }) });
  return pool;
}

const placed = (pool: Pool, role: ServiceRole, present: Record<string, PresentInstances> = {}): Record<string, number> =>
  Object.fromEntries(Object.entries(placeServices(pool, [role], present).nodes).map(([node, counts]) => [node, counts.web!]));

describe('instances of a service', () => {
  test('spread over the racks, then over the nodes, and then share nodes', () => {
    expect(placed(cluster(), web(3))).toEqual({ a1: 1, b1: 1, c1: 1 });
    expect(placed(cluster(), web(7))).toEqual({ a1: 2, a2: 1, b1: 1, b2: 1, c1: 1, c2: 1 });
  });

  test('go to the nodes where they have failed to start least often', () => {
    const failedStarts = { a1: 2, a2: 2, b1: 2, b2: 1, c1: 2, c2: 2 };
    expect(placeServices(cluster(), [web(1)], {}, failedStarts).nodes).toEqual({ b2: { web: 1 } });
  });

  test('stay where they are when others come or go', () => {
    const present = { a2: running(1), b2: running(2) };
    expect(placed(cluster(), web(4), present)).toEqual({ a2: 1, b2: 2, c1: 1 });
    expect(placed(cluster(), web(2), present)).toEqual({ a2: 1, b2: 1 });
    expect(placed(cluster(), web(0), present)).toEqual({});
  });

  test('move away from nodes that are lost or leave, and stay on those that take no new work', () => {
    const present = { gone: running(1), a1: running(1), b1: running(1) };
    expect(placed(cluster({ id: 'a1', leaving: true }), web(3), present)).toEqual({ a2: 1, b1: 1, c1: 1 });
    const drained = cluster({ id: 'a1', problem: 'drained: new disk' }, { id: 'a2', problem: 'drained: new disk' });
    expect(placed(drained, web(4), present)).toEqual({ a1: 1, b1: 1, b2: 1, c1: 1 });
  });

  test('go first to nodes where no job has to make capacity', () => {
    const pool = cluster();
    ask(pool, 'job', { want: 5, resources: { cpu: 2, memoryMiB: 64, virtual: {} } });
    scheduled(pool);
    const idle = [...pool.nodes.values()].find(({ containers }) => containers.size === 0)!;
    expect(placed(pool, web(1, { cpu: 2 }))).toEqual({ [idle.id]: 1 });
    expect(Object.keys(placed(pool, web(6, { cpu: 2 })))).toHaveLength(6);
  });

  test('with a fixed port are alone on their node, and what has no capacity is counted', () => {
    expect(placeServices(cluster(), [web(8, { onePerNode: true })], {})).toMatchObject({ missing: { web: 2 } });
    expect(placeServices(cluster(), [web(13)], {}).missing).toEqual({ web: 1 });
    expect(placeServices(cluster(), [web(12)], {}).missing).toEqual({});
  });

  test('of a version that needs more are placed anew', () => {
    const services = { cpu: 2, memoryMiB: 128, nodeTotal: { cpu: 2, memoryMiB: 2_048, virtual: {} } };
    const pool = cluster({ id: 'a1', services });
    expect(placed(pool, web(2, { cpu: 2 }), { a1: running(2) })).toEqual({ a1: 1, b1: 1 });
  });
});
