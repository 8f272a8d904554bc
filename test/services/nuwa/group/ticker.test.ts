import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Ticker } from '../../../../services/nuwa/group/ticker.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** A server that has been quiet for two seconds. `turns` has the ticks of each turn since then. */
function quiet(role: 'leader' | 'follower') {
  const turns: number[] = [];
  const turn = (isFollowing = false): unknown => turns.push(ticker.take({ isLeader: role === 'leader', isFollowing }));
  const ticker = new Ticker(turn, Date.now);
  const heartbeats = (count: number): void => {
    for (let i = 0; i < count; i++) {
      vi.advanceTimersByTime(200);
      turn(true);
    }
  };
  ticker.start();
  if (role === 'leader') vi.advanceTimersByTime(2_100);
  else heartbeats(10);
  turns.length = 0;
  return { ticker, turns, turn, heartbeats };
}

test('a quiet leader wakes up five times a second, and loses no tick', () => {
  const { turns } = quiet('leader');
  vi.advanceTimersByTime(1_000);
  expect(turns).toEqual([8, 8, 8, 8, 8]);
});

test('a quiet follower wakes up only for heartbeats, and gets single ticks when they are late', () => {
  const { turns, heartbeats } = quiet('follower');
  heartbeats(3);
  vi.advanceTimersByTime(325);
  expect(turns).toEqual([8, 8, 8, 10, 1, 1, 1]);
});

test('a server that is woken gets the ticks so far, then single ones, and later rests again', () => {
  const { ticker, turns, turn } = quiet('leader');
  vi.advanceTimersByTime(110);
  expect(ticker.wake()).toBe(true);
  turn();
  vi.advanceTimersByTime(40);
  expect(turns).toEqual([4, 1, 1]);
  vi.advanceTimersByTime(2_000);
  expect(turns.at(-1)).toBe(8);
});

test('a follower that was suspended does not count that time', () => {
  const { turns, turn } = quiet('follower');
  vi.setSystemTime(Date.now() + 60_000);
  turn(true);
  expect(turns).toEqual([10]);
});
