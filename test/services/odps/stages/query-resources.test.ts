import { expect, it } from 'vitest';
import { capacityOf, instancesFor, type NodeUse } from '../../../../services/fuxi/core/plan/capacity.ts';
import type { QueryPlan } from '../../../../services/fuxi/query-contract.ts';
import { PART_BYTES } from '../../../../services/odps/core/query-size.ts';
import { chooseLayout, containerFor } from '../../../../services/odps/stages/query-resources.ts';

const nodes = (count: number, each: (index: number) => Partial<NodeUse> = () => ({})): NodeUse[] =>
  Array.from({ length: count }, (_, i) => ({
    cpu: 1,
    memoryMiB: 2048,
    cpuUsed: 0,
    memoryMiBUsed: 0,
    coreLimits: { host: 2 },
    lendsCores: true,
    ...each(i),
  }));
const limited = (count: number) => nodes(count, (i) => ({ coreLimits: { host: 2, [i]: 0.2 } }));

const FILTER = { stages: [{}], mib: 750, canSpill: true };
const JOIN = { ...FILTER, stages: [{ sends: [0] }, { sends: [0] }, {}] };
const STAGES = { kind: 'stages' };

it.each([
  ['a join after a plain `up`', JOIN, nodes(4), { kind: 'unsplit', threads: 2 }],
  ['the same on 16 cores', JOIN, nodes(4, () => ({ cpu: 4, memoryMiB: 8192, coreLimits: { host: 16 } })), { kind: 'unsplit', threads: 16 }],
  ['a small join with a sandbox', { ...JOIN, mib: 200 }, nodes(4, () => ({ lendsCores: false })), { kind: 'unsplit', threads: 1 }],
  ['a small join beside other work', { ...JOIN, mib: 200 }, nodes(4, (i) => ({ cpuUsed: Math.sign(i) })), { kind: 'unsplit', threads: 1 }],
  ["a query that can't spill", { ...JOIN, mib: 200, canSpill: false }, nodes(4), STAGES],
  ['a join far above the memory of a node', { ...JOIN, mib: 2000 }, nodes(4), STAGES],
  ['a join on four hosts', JOIN, nodes(4, (i) => ({ coreLimits: { [i]: 2 } })), STAGES],
  ['a join on two limited nodes', JOIN, limited(2), STAGES],
  ['a join on eight limited nodes', JOIN, limited(8), STAGES],
  ['a filter on two limited nodes', FILTER, limited(2), STAGES],
  ['a filter on eight limited nodes', FILTER, limited(8), STAGES],
])('lays out %s', (_, { stages, mib, canSpill }, all, layout) => {
  const [bytes, capacity] = [mib * 2 ** 20, capacityOf(all, { cpu: 1, memoryMiB: 256 })];
  const instances = instancesFor(bytes, PART_BYTES, capacity.slots);
  const work = { plan: { stages } as QueryPlan, bytes, partBytes: PART_BYTES, instances, isThreaded: true, canSpill };
  expect(chooseLayout(work, containerFor(bytes, capacity.largest), capacity)).toEqual(layout);
});

it('keeps the stages of a task that may be denied a large container', () => {
  const [bytes, capacity] = [JOIN.mib * 2 ** 20, capacityOf(nodes(4), { cpu: 1, memoryMiB: 256 })];
  const work = { plan: JOIN as unknown as QueryPlan, bytes, partBytes: PART_BYTES, instances: 4, isThreaded: true, canSpill: true };
  expect(chooseLayout(work, containerFor(bytes, capacity.largest), { ...capacity, mayGetLess: true })).toEqual(STAGES);
});
