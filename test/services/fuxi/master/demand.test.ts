import { describe, expect, test } from 'vitest';
import type { Resources } from '../../../../services/fuxi/contract.ts';
import { demandOf } from '../../../../services/fuxi/core/pool/demand.ts';
import { applyPoolEvent } from '../../../../services/fuxi/core/pool/events.ts';
import { createPool, type Pool, type PoolNode } from '../../../../services/fuxi/core/pool/state.ts';
import { listWaitingRequests } from '../../../../services/fuxi/core/pool/why.ts';
import type { GroupSettings } from '../../../../services/fuxi/groups-contract.ts';
import { COMPUTE_NODE_LABEL, NODE_LEVEL } from '../../../../services/fuxi/labels-contract.ts';
import { ask, nodeOf, poolOf, scheduled } from './pool-builders.ts';

const size = (cpu: number, more: Partial<Resources> = {}): Resources => ({ cpu, memoryMiB: 256, virtual: {}, ...more });
const join = (pool: Pool, node: PoolNode) => applyPoolEvent(pool, { kind: 'nodeUp', node });
const setGroups = (pool: Pool, groups: Record<string, GroupSettings>) =>
  applyPoolEvent(pool, { kind: 'groups', groups: Object.entries(groups) });

function demandAt(pool: Pool, nowMs = 0) {
  scheduled(pool, nowMs);
  return demandOf(pool, nowMs)!;
}

describe('the demand', () => {
  test('is 0 in an empty cluster, and unknown while FuxiMaster recovers', () => {
    expect(demandAt(poolOf({}))).toEqual({ total: { containers: 0, cpu: 0, memoryMiB: 0, virtual: {} }, byLabel: [], idle: [] });
    expect(demandOf(createPool(2), 0)).toBeUndefined();
  });

  test("has a row for each set of labels and virtual resources, whatever Feitian's own labels are", () => {
    const pool = poolOf({});
    ask(pool, 'wide', { want: 30, resources: size(0.1, { memoryMiB: 1_000, virtual: { gpu: 0 } }) });
    ask(pool, 'new', { labels: NODE_LEVEL, resources: size(2) });
    ask(pool, 'train', { want: 2, resources: size(4, { virtual: { gpu: 1 } }) });
    ask(pool, 'one', { labels: { zone: 'a', disk: 'ssd' } });
    ask(pool, 'other', { labels: { disk: 'ssd', zone: 'a', ...NODE_LEVEL } });
    const { total, byLabel } = demandAt(pool);
    expect(total).toEqual({ containers: 35, cpu: 15, memoryMiB: 31_280, virtual: { gpu: 2 } });
    expect(byLabel).toEqual([
      { labels: {}, containers: 31, cpu: 5, memoryMiB: 30_256, virtual: {}, largest: size(2, { memoryMiB: 1_000 }) },
      { labels: {}, containers: 2, cpu: 8, memoryMiB: 512, virtual: { gpu: 2 }, largest: size(4, { virtual: { gpu: 1 } }) },
      { labels: { disk: 'ssd', zone: 'a' }, containers: 2, cpu: 2, memoryMiB: 512, virtual: {}, largest: size(1) },
    ]);
  });

  test("ends at a group's maximum, which its subgroups share", () => {
    const pool = poolOf({ a: 1 });
    setGroups(pool, { team: { max: { cpu: 5 } } });
    ask(pool, 'huge', { quotaGroup: 'team', resources: size(6) });
    ask(pool, 'gang', { quotaGroup: 'team', want: 6, gang: true });
    ask(pool, 'x', { quotaGroup: 'team/x', want: 3 });
    ask(pool, 'y', { quotaGroup: 'team/y', want: 100 });
    expect(demandAt(pool).byLabel).toMatchObject([{ containers: 4, largest: { cpu: 1 } }]);
  });

  test('of one kind of host is not hidden by a request for another kind that has the same quota', () => {
    const pool = poolOf({});
    setGroups(pool, { default: { max: { cpu: 4 } } });
    ask(pool, 'typo', { want: 9, labels: { disk: 'sdd' }, priority: 9 });
    ask(pool, 'plain', { want: 9 });
    expect(demandAt(pool)).toMatchObject({ total: { cpu: 4 }, byLabel: [{ cpu: 4 }, { cpu: 4 }] });
  });

  test('leaves out the requests behind one for which their group reserves its quota', () => {
    const pool = poolOf({ a: 1 });
    setGroups(pool, { default: { max: { cpu: 4 } } });
    ask(pool, 'small', { want: 9 });
    scheduled(pool);
    ask(pool, 'large', { resources: size(4), priority: 9 });
    [...pool.requesters.values()].at(-1)!.passedOver = 100;
    expect(demandAt(pool).total.containers).toBe(0);
    join(pool, nodeOf('b', 8));
    expect(scheduled(pool).filter(({ kind }) => kind === 'grant')).toEqual([]);
  });

  test('ends at the slots of a connection', () => {
    const pool = poolOf({ a: 1 });
    for (const name of ['first', 'second']) ask(pool, name, { want: 2, resources: size(1, { slots: { 'default/crm': 3 } }) });
    expect(demandAt(pool).total.containers).toBe(2);
  });

  test("leaves out a request for the labels of another group's nodes", () => {
    const pool = poolOf({});
    setGroups(pool, { research: { nodes: { team: 'research' } } });
    ask(pool, 'foreign', { want: 5, labels: { team: 'research' } });
    ask(pool, 'own', { want: 2, labels: { team: 'research' }, quotaGroup: 'research/nlp' });
    expect(demandAt(pool).total.containers).toBe(2);
  });

  test('of gangs falls with each host that joins, and these hosts are not idle', () => {
    const pool = poolOf({});
    for (const name of ['first', 'second']) ask(pool, name, { want: 3, gang: true });
    for (let joined = 1; joined <= 6; joined++) {
      join(pool, nodeOf(`host-${joined}`, 1));
      expect(demandAt(pool)).toMatchObject({ total: { containers: 6 - joined }, idle: [] });
    }
    expect(pool.containers.size).toBe(6);
  });

  test('stays if the only free node is drained or avoided', () => {
    const pool = poolOf({ drained: 4, avoided: 4 });
    applyPoolEvent(pool, { kind: 'drained', nodes: [['drained', 'repair']] });
    ask(pool, 'task', { want: 2, avoid: ['avoided'] });
    expect(demandAt(pool)).toMatchObject({ total: { containers: 2 }, idle: [{ node: 'avoided' }, { node: 'drained' }] });
  });
});

describe('a node is idle', () => {
  test('since it joined or its last container ended, also if its registration changes or a gang tries it', () => {
    const pool = poolOf({});
    const node = nodeOf('spot', 2, { labels: { zone: 'a', ...COMPUTE_NODE_LABEL, ...NODE_LEVEL } });
    join(pool, node);
    scheduled(pool, 100);
    join(pool, { ...node, lendsCores: true });
    ask(pool, 'gang', { want: 3, gang: true });
    scheduled(pool, 200);
    ask(pool, 'gang', { want: 0, sequence: 2 });
    expect(demandAt(pool, 300).idle).toEqual([
      { node: 'spot', labels: { zone: 'a' }, ...node.capacity, isCompute: true, idleSinceMs: 100, idleMs: 200 },
    ]);
    ask(pool, 'task');
    expect(demandAt(pool, 400).idle).toEqual([]);
    ask(pool, 'task', { want: 0, sequence: 2 });
    scheduled(pool, 500);
    expect(demandAt(pool, 900).idle).toMatchObject([{ idleSinceMs: 500, idleMs: 400 }]);
  });

  test('unless it runs a service, leaves, or is gone', () => {
    const pool = poolOf({ storage: 1, gone: 1 });
    join(pool, nodeOf('serving', 1, { services: { cpu: 0.1, memoryMiB: 64, nodeTotal: size(1) } }));
    join(pool, nodeOf('leaving', 1, { leaving: true }));
    applyPoolEvent(pool, { kind: 'nodeDown', node: 'gone', reason: 'stopped' });
    expect(demandAt(pool).idle).toMatchObject([{ node: 'storage', isCompute: false }]);
  });
});

test("a wait for a label names Feitian's own labels only if a node has the task's", () => {
  const pool = poolOf({ a: 1 });
  ask(pool, 'task', { labels: { disk: 'ssd', ...NODE_LEVEL } });
  expect(listWaitingRequests(pool)[0]!.why).toContain('on a node with the label disk=ssd, and');
  join(pool, nodeOf('old', 1, { labels: { disk: 'ssd' } }));
  expect(listWaitingRequests(pool)[0]!.why).toContain("on a node with the cluster's version of Feitian and the label disk=ssd, and");
});
