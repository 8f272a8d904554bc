import { describe, expect, test } from 'vitest';
import { chooseVolumeSet, takenSet, type VolumeSet, type VolumeState } from '../../../../services/dayu/core/volumes.ts';

const COPIES = { data: { name: '1-1', atMs: 0, bytes: 1, files: 1 } };
const setOn = (node: string, more: Partial<VolumeSet> = {}): VolumeSet => ({
  ...{ node, instance: 'web', inUse: true, generation: 1, registration: 10, copies: COPIES },
  ...more,
});
/** An instance `web` on n1, while n1 and n2 are up. The sets have the numbers 1, 2, … */
const facts = (sets: VolumeSet[], more: Partial<VolumeState> = {}): VolumeState => ({
  role: 'web',
  node: 'n1',
  instance: 'web',
  sets: sets.map((set, i) => ({ number: i + 1, set, unchangedMs: 60_000 })),
  directories: new Map(),
  nodes: new Map(['n1', 'n2'].map((id) => [id, { registration: 10, upMs: 60_000 }])),
  ...more,
});
const chosen = (...args: Parameters<typeof facts>): number | string => {
  const choice = chooseVolumeSet(facts(...args));
  return choice.kind === 'take' ? choice.number : choice.why;
};

describe('an instance that needs a volume takes', () => {
  const free = { inUse: false };

  test('the one that it has, before any other', () => {
    expect(chosen([setOn('n2', free), setOn('n1')])).toBe(2);
    const directories = new Map([
      [1, 1],
      [2, 1],
    ]);
    expect(chosen([setOn('n1', free), setOn('n1')], { directories })).toBe(2);
    expect(chosen([setOn('n1', { ...free, instance: 'web.2' }), setOn('n1', free)], { directories })).toBe(2);
  });

  test('one whose newest directory is on its node, before one that has a copy', () => {
    const sets = [setOn('n2', free), setOn('n1', { ...free, instance: 'web.2' })];
    expect(chosen(sets, { directories: new Map([[2, 1]]) })).toBe(2);
    expect(chosen(sets, { directories: new Map([[2, 0]]) })).toBe(1);
  });

  test('that of a lost node, if it has a copy', () => {
    expect(chosen([setOn('n2'), setOn('n3')])).toBe(2);
    expect(chosen([setOn('n2'), setOn('n3', { copies: {} })])).toBe(3);
  });

  test('one that another instance has left, but only after some seconds', () => {
    expect(chosen([setOn('n2'), setOn('n2', free)])).toBe(2);
    const justLeft = [{ number: 1, set: setOn('n2', free), unchangedMs: 100 }];
    expect(chosen([], { sets: justLeft })).toBe('volume web/1, which another instance has just left');
  });

  test('none while a node that has just come back may be told to give up its own', () => {
    const nodes = new Map([
      ['n1', { registration: 10, upMs: 60_000 }],
      ['n2', { registration: 20, upMs: 1_000 }],
    ]);
    expect(chosen([setOn('n2')], { nodes })).toBe('volume web/1, with which n2 has just come back');
    expect(chosen([setOn('n2', { registration: 20 })], { nodes })).toBe(2);
  });

  test('a new one otherwise, also with the number of one that was removed', () => {
    expect(chosen([])).toBe(1);
    expect(chosen([setOn('n2'), setOn('n2')])).toBe(3);
    const { node: _node, ...removed } = setOn('n2', { ...free, copies: {} });
    expect(chosen([removed, setOn('n2')])).toBe(1);
  });

  test('a directory that the coordination tree has forgotten', () => {
    expect(chosen([], { directories: new Map([[4, 7]]) })).toBe(4);
  });
});

test('a set begins a new generation unless its newest directory is here', () => {
  const directories = new Map([[1, 3]]);
  const taken = (set: VolumeSet | undefined) => takenSet(facts([], { directories }), 1, set);
  expect(taken(setOn('n1', { generation: 3 }))).toMatchObject({ isHere: true, set: { node: 'n1', generation: 3, inUse: true } });
  expect(taken(setOn('n2', { generation: 3 }))).toMatchObject({ isHere: false, set: { generation: 4, copies: COPIES } });
  expect(taken(setOn('n1', { generation: 5 }))).toMatchObject({ isHere: false, set: { generation: 6 } });
  expect(taken(undefined)).toMatchObject({ isHere: true, set: { generation: 3, copies: {} } });
});
