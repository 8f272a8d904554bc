import { describe, expect, test } from 'vitest';
import { ENGINES } from '../../../../services/ecs/contract.ts';
import {
  enginesFor,
  enginesForRestart,
  type PlacementRequest,
  type ProbedNode,
  placeGuests,
} from '../../../../services/ecs/core/placement.ts';
import { acceleratorOf } from '../../../../services/ecs/core/qemu-arguments.ts';

const node = (id: string, rack: string, more: Partial<ProbedNode> = {}): ProbedNode => ({
  id,
  rack,
  room: 9,
  usedMiB: 0,
  lacks: {},
  models: {},
  ...more,
});
const wanted = (more: Partial<PlacementRequest> = {}): PlacementRequest => ({
  engines: ENGINES,
  count: 1,
  cpu: 1,
  memoryMiB: 1024,
  siblings: [],
  ...more,
});
const noKvm = { lacks: { kvm: 'there is no /dev/kvm' } };

describe('the engine', () => {
  test('is KVM if any node has it, else a container, else emulation', () => {
    expect(placeGuests([node('a', 'r', noKvm), node('b', 'r')], wanted())).toEqual({ engine: 'kvm', nodes: ['b'] });
    expect(placeGuests([node('a', 'r', noKvm)], wanted()).engine).toBe('container');
    expect(placeGuests([node('a', 'r', { lacks: { kvm: 'no', container: 'no' } })], wanted()).engine).toBe('emulation');
  });

  test('is not made worse because the better nodes are full', () => {
    const nodes = [node('a', 'r', noKvm), node('b', 'r', { room: 0, problem: 'drained' })];
    expect(() => placeGuests(nodes, wanted())).toThrow('there is no capacity for a guest with 1 cpu and 1.3 GiB of memory on b (drained)');
  });

  test('follows from the disk, and from what was asked for', () => {
    expect(enginesFor('x', { isBootable: true, root: {} }, 'vm')).toEqual(['kvm', 'emulation']);
    expect(enginesFor('x', { isBootable: false, root: {} }, undefined)).toEqual(['container']);
    expect(() => enginesFor('x', { isBootable: false, root: {} }, 'vm')).toThrow('x has no boot loader');
    expect(() => enginesFor('x', { isBootable: true }, 'container')).toThrow('x has no ext4 file system');
  });

  test('of a guest can get better at a boot, but never worse', () => {
    expect(ENGINES.map(enginesForRestart)).toEqual([['kvm'], ['container'], ['kvm', 'emulation']]);
  });

  test('that no node has is refused with what each node lacks', () => {
    const nodes = [
      node('a', 'r', { lacks: { kvm: 'no device', container: 'no root' } }),
      node('b', 'r', { lacks: { kvm: 'no QEMU', container: 'no root' } }),
    ];
    expect(() => placeGuests(nodes, wanted({ engines: ['kvm', 'container'] }))).toThrow(
      'ProgramMissing: no node can run it. For a vm with KVM: on a, no device; on b, no QEMU. For a container: no root.',
    );
  });
});

describe('the nodes', () => {
  const nodes = [node('a', 'r1'), node('b', 'r1'), node('c', 'r2', { usedMiB: 5_000 }), node('d', 'r3', { room: 1 })];

  test('of a group are in different racks first, and then different nodes', () => {
    expect(placeGuests(nodes, wanted({ count: 3 })).nodes).toEqual(['a', 'd', 'c']);
    expect(placeGuests(nodes, wanted({ count: 6 })).nodes).toEqual(['a', 'd', 'c', 'b', 'c', 'a']);
  });

  test('avoid the racks of the rest of the group', () => {
    const siblings = [
      { node: 'a', rack: 'r1' },
      { node: 'd', rack: 'r3' },
    ];
    expect(placeGuests(nodes, wanted({ siblings })).nodes).toEqual(['c']);
  });

  test('must have capacity for the whole group', () => {
    expect(() => placeGuests([node('a', 'r', { room: 2 })], wanted({ count: 3 }))).toThrow('there is capacity for 2 of 3 guests');
  });

  test('of a running vm have its model', () => {
    const models = [node('a', 'r', { models: { kvm: 'old' } }), node('b', 'r', { models: { kvm: 'new' } })];
    expect(placeGuests(models, wanted({ model: 'new' })).nodes).toEqual(['b']);
    expect(() => placeGuests(models, wanted({ model: 'other' }))).toThrow('the same QEMU and processor');
  });

  test('of an emulated vm have at least its level of x86-64, which it keeps', () => {
    const [v2, v3] = ['QEMU 7.2', 'QEMU 7.2, x86-64-v3'];
    const move = (model: string, to: string) =>
      placeGuests([node('a', 'r', { models: { emulation: to } })], wanted({ engines: ['emulation'], model }));
    expect(move(v2, v3).nodes).toEqual(['a']);
    expect(() => move(v3, v2)).toThrow('the same QEMU and processor');
    expect([v2, v3, undefined].map((model) => acceleratorOf({ engine: 'emulation', model }).join().includes('+avx2'))).toEqual([
      false,
      true,
      true,
    ]);
  });
});
