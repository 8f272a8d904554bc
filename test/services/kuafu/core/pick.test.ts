import { describe, expect, test } from 'vitest';
import { type InstanceStatus, type PickState, pickInstance } from '../../../../services/kuafu/core/pick.ts';

const facts = (given: { tried?: string[]; unwell?: string[] } = {}): InstanceStatus => ({
  tried: (address) => given.tried?.includes(address) ?? false,
  isHealthy: (address) => !given.unwell?.includes(address),
});
const begin = (): PickState => ({ turn: 0, current: undefined });
const rules = ['roundRobin', 'one'] as const;

describe('whatever the rule', () => {
  test.each(rules)('%s goes where it has not failed, before where it is well, before where it is not', (rule) => {
    const abc = ['a', 'b', 'c'];
    expect(pickInstance(rule, abc, facts({ tried: ['a', 'b'], unwell: ['c'] }), begin())).toEqual({ address: 'c', othersLeft: false });
    expect(pickInstance(rule, abc, facts({ tried: ['a'], unwell: ['b'] }), begin())).toEqual({ address: 'c', othersLeft: true });
    expect(pickInstance(rule, abc, facts({ tried: abc, unwell: ['a', 'c'] }), begin())).toEqual({ address: 'b', othersLeft: false });
    expect(abc).toContain(pickInstance(rule, abc, facts({ tried: abc, unwell: abc }), begin()).address);
  });
});

test('round robin goes round', () => {
  const state = begin();
  const picked = Array.from({ length: 6 }, () => pickInstance('roundRobin', ['a', 'b', 'c'], facts(), state).address);
  expect(picked.join('')).toBe('abcabc');
});

test('one stays where it is until that fails, and does not go back', () => {
  const state = begin();
  const pick = (given: Parameters<typeof facts>[0] = {}) => pickInstance('one', ['a', 'b', 'c'], facts(given), state).address;
  const first = pick();
  expect([pick(), pick(), pick()]).toEqual([first, first, first]);
  const second = pick({ tried: [first] });
  expect(second).not.toBe(first);
  expect([pick(), pick(), pick()]).toEqual([second, second, second]);
  expect(pick({ unwell: [second] })).not.toBe(second);
});
