import { expect, test } from 'vitest';
import { PRIORITIES } from '../../../../services/kuafu/contract.ts';
import { FLAGS } from '../../../../services/kuafu/core/frame.ts';
import { flagsOf, limitForPriority, priorityOf, replyFlagsOf } from '../../../../services/kuafu/core/priority.ts';

test.each([
  [8_192, 4_096, 7_680, 8_192],
  [16, 8, 15, 16],
  [2, 1, 2, 2],
  [1, 1, 1, 1],
])('of a bound of %i low calls find capacity up to %i, normal ones to %i, high ones to %i', (bound, low, normal, high) => {
  expect(PRIORITIES.map((priority) => limitForPriority(bound, priority))).toEqual([low, normal, high]);
});

test.each(PRIORITIES)('priority %s travels in the flags, and comes back with the reply', (priority) => {
  const flags = flagsOf(priority);
  expect(priorityOf(flags)).toBe(priority);
  expect(priorityOf(replyFlagsOf(flags))).toBe(priority);
});

test('nothing but the priority comes back with the reply', () => {
  expect(flagsOf(undefined)).toBe(0);
  expect(replyFlagsOf(FLAGS.compressed | FLAGS.compressReply | FLAGS.low)).toBe(FLAGS.low);
});
