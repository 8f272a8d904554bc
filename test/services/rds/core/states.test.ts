import { describe, expect, test } from 'vitest';
import { diskLevel } from '../../../../services/rds/core/disk-level.ts';
import { dutyOf } from '../../../../services/rds/core/duty.ts';
import { findingsOf } from '../../../../services/rds/core/findings.ts';
import { waitReasonFor } from '../../../../services/rds/core/goals.ts';
import { isIsolated, trackReplies } from '../../../../services/rds/core/isolation.ts';
import { follower, primary, shop, standby } from './records.ts';

const GIB = 1024 ** 3;
const WHOLE = [primary(), standby('b'), standby('c')];

describe('a workflow that waits for a whole database', () => {
  const ready = { kind: 'ready', nodes: ['a', 'b', 'c'] } as const;

  test.each([
    ['goes on when all follow the primary', WHOLE, undefined],
    ['waits while two say that they are the primary', [primary(), primary({ node: 'b' })], { why: 'there is no primary' }],
    ['waits until the primary has applied the record', [primary({ revision: 4 })], { why: 'a has not applied the change' }],
    [
      'waits without a limit for a copy',
      [primary(), standby('b'), standby('c', { state: 'copying' })],
      { why: 'c is copying', isDataWork: true },
    ],
    [
      'waits for a synchronous standby',
      [primary({ standbys: [follower('b'), follower('c')] }), ...WHOLE.slice(1)],
      { why: 'no standby is synchronous' },
    ],
    [
      'learns why an instance does not start',
      [primary(), standby('b', { problem: 'no memory' })],
      { why: 'b: no memory', isProblem: true },
    ],
  ])('%s', (_, instances, waiting) => {
    expect(waitReasonFor(ready, shop(), instances)).toEqual(waiting);
  });

  test('does not take a silent standby for one that has stopped', () => {
    expect(waitReasonFor({ kind: 'resting', nodes: ['b', 'c'] }, shop(), [standby('b', { state: 'resting' })])).toEqual({
      why: 'c has not stopped',
    });
  });
});

describe('findings', () => {
  test('are none for a whole database', () => {
    expect(findingsOf(shop(), WHOLE, false)).toEqual([]);
  });

  test('advise to move an instance only while there is a primary', () => {
    const advice = (instances: typeof WHOLE) => JSON.stringify(findingsOf(shop(), instances, false));
    expect(advice([primary({ standbys: [follower('b', true)] }), standby('b')])).toContain('--leave c');
    expect(advice([standby('b')])).not.toMatch(/--leave|--force/);
  });

  test('say that commits wait without standbys, but not with two instances', () => {
    const alone = [primary({ standbys: [] })];
    expect(findingsOf(shop(), alone, false)[0]).toMatchObject({ stopsWrites: true });
    expect(findingsOf(shop({ instances: 2, nodes: ['a', 'b'] }), alone, false)[0]).toMatchObject({ stopsWrites: false });
  });

  test('tell a full node from a full database', () => {
    const advice = (usedBytes: number) =>
      findingsOf(shop(), [primary({ disk: { usedBytes, freeBytes: 1, level: 'readOnly' } })], false)[0]!.advice;
    expect([advice(GIB), advice(9.6 * GIB)]).toEqual(['free space on that node', 'give it more: feitian rds set shop --disk 20GiB']);
  });

  test('call a closed database interrupted only when no workflow runs', () => {
    expect(findingsOf(shop({ state: 'closed' }), WHOLE, true)).toEqual([]);
    expect(findingsOf(shop({ state: 'closed' }), WHOLE, false)).toMatchObject([{ advice: 'open it again: feitian rds restart shop' }]);
    expect(findingsOf(shop({ state: 'removing' }), [], false)).toMatchObject([{ advice: expect.stringContaining('rds remove shop') }]);
  });
});

test.each([
  [79, 50 * GIB, 'ok', 'ok'],
  [80, 50 * GIB, 'ok', 'warning'],
  [95, 50 * GIB, 'ok', 'readOnly'],
  [93, 50 * GIB, 'readOnly', 'readOnly'],
  [91, 50 * GIB, 'readOnly', 'warning'],
  [111, 50 * GIB, 'readOnly', 'closed'],
  [1, GIB / 2, 'ok', 'readOnly'],
  [1, GIB / 4, 'ok', 'closed'],
] as const)('a disk with %i of 100 used and %i bytes free goes from %s to %s', (usedBytes, freeBytes, before, after) => {
  expect(diskLevel({ usedBytes, freeBytes }, 100, before)).toBe(after);
});

test('during an upgrade only the primary works, and a keeper without a record rests', () => {
  const duties = (begun: boolean) => ['a', 'b'].map((node) => dutyOf(shop({ upgrade: { to: 19, node: 'a', begun } }), node).kind);
  expect([duties(false), duties(true)]).toEqual([
    ['run', 'rest'],
    ['upgrade', 'rest'],
  ]);
  expect([dutyOf(undefined, 'a'), dutyOf(shop(), 'd')]).toEqual([{ kind: 'rest' }, { kind: 'rest' }]);
});

test('a primary gives up only if no standby replies and one of them can take over', () => {
  const silent = trackReplies(trackReplies(undefined, 'x', 0), 'x', 8_000);
  const both = [follower('b', true), follower('c')];
  expect(isIsolated(silent, both, 3, 8_000)).toBe(true);
  expect(isIsolated(trackReplies(silent, 'y', 7_000), both, 3, 8_000)).toBe(false);
  expect(isIsolated(silent, [follower('b'), follower('c')], 3, 8_000)).toBe(false);
  expect(isIsolated(silent, both.slice(0, 1), 2, 8_000)).toBe(false);
});
