import { expect, it } from 'vitest';
import { capacityOf, type NodeUse } from '../../../../../services/fuxi/core/plan/capacity.ts';

const nodes = (count: number, each: (index: number) => Partial<NodeUse>): NodeUse[] =>
  Array.from({ length: count }, (_, i) => ({ cpu: 1, memoryMiB: 4096, cpuUsed: 0, memoryMiBUsed: 0, ...each(i) }));
const LOCAL = nodes(4, () => ({ coreLimits: { host: 2 } }));

it.each([
  ['four nodes on two cores', LOCAL, 1, 4, 2],
  ['containers with a part of a CPU', LOCAL, 0.25, 16, 2],
  ['containers with several CPUs', nodes(4, () => ({ cpu: 4, coreLimits: { host: 8 } })), 4, 4, 2],
  ['hosts with more cores than they offer', nodes(3, (i) => ({ coreLimits: { [i]: 8 } })), 1, 3, 3],
  ['a quota for each node', nodes(8, (i) => ({ coreLimits: { host: 2, [i]: 0.2 } })), 1, 8, 8],
  ['quotas that exceed their host', nodes(8, (i) => ({ coreLimits: { host: 2, [i]: 0.5 } })), 1, 8, 4],
  ['one quota for all nodes', nodes(4, () => ({ coreLimits: { host: 64, quota: 0.5 } })), 1, 4, 1],
  ['nodes of an earlier release', [...LOCAL, ...nodes(3, () => ({}))], 1, 7, 5],
])('counts the slots and cores of %s', (_, all, cpu, slots, cores) => {
  expect(capacityOf(all, { cpu, memoryMiB: 256 })).toMatchObject({ slots, cores });
});
