import { expect, test } from 'vitest';
import type { Logger } from '../../../services/base/log.ts';
import { startLoop } from '../../../services/base/loop.ts';
import { ManualClock } from '../../helpers/manual-clock.ts';

/** Resolves when the loop waits for its next round. */
const idle = (clock: ManualClock): Promise<void> => expect.poll(() => clock.sleeping, { interval: 1 }).toBe(1);

test('a round says when the next one starts, a failed one leaves that to the interval, and wake starts one at once', async () => {
  const clock = new ManualClock();
  const log: string[] = [];
  const logger = {
    info: (_: object, text: string) => log.push(`info ${text}`),
    warn: (_: object, text: string) => log.push(`warn ${text}`),
  };
  const rounds: number[] = [];
  const results = [() => 10, () => Promise.reject(new Error('away')), () => Promise.reject(new Error('broken')), () => 1_000, () => 1_000];
  const loop = startLoop({
    name: 'test',
    intervalMs: 50,
    firstMs: 0,
    clock,
    log: logger as unknown as Logger,
    isTransient: (error) => (error as Error).message === 'away',
    async round(): Promise<number> {
      rounds.push(clock.nowMs());
      return await results[rounds.length - 1]!();
    },
  });
  for (const ms of [10, 50, 50]) {
    await idle(clock);
    clock.advance(ms - 1);
    await idle(clock);
    clock.advance(1);
  }
  await idle(clock);
  loop.wake();
  await expect.poll(() => rounds.length).toBe(5);
  expect(rounds).toEqual([0, 10, 60, 110, 110]);
  expect(log).toEqual(['info test.failed', 'warn test.failed']);
  await idle(clock);
  await loop.stop();
});

test('a signal ends the loop', async () => {
  const clock = new ManualClock();
  const ending = new AbortController();
  const log = {} as Logger;
  const { ended } = startLoop({
    name: 'test',
    intervalMs: 50,
    signal: ending.signal,
    clock,
    log,
    round: async () => {},
  });
  await idle(clock);
  ending.abort();
  await ended;
  expect(clock.sleeping).toBe(0);
});
