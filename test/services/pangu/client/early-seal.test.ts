import { beforeEach, describe, expect, it } from 'vitest';
import { EarlySealTimer } from '../../../../services/pangu/client/early-seal.ts';
import { ManualClock } from '../../../helpers/manual-clock.ts';

describe('a chunk that a writer has open', () => {
  let clock: ManualClock;
  let ended: number;
  let early: EarlySealTimer;
  beforeEach(() => {
    clock = new ManualClock();
    ended = 0;
    early = new EarlySealTimer(clock, () => ended++);
  });
  const endedAfter = async (ms: number): Promise<number> => {
    clock.advance(ms);
    await new Promise(setImmediate);
    return ended;
  };

  it('ends soon when it lacks replicas, however often it is synced, and each one after it later', async () => {
    for (const [i, patienceMs] of [5_000, 10_000, 20_000].entries()) {
      early.synced(true);
      expect(await endedAfter(patienceMs - 1)).toBe(i);
      early.synced(true);
      expect(await endedAfter(1)).toBe(i + 1);
    }
    early.synced(false);
    early.synced(true);
    expect(await endedAfter(5_000)).toBe(4);
  });

  it('ends when nothing was added for ten minutes', async () => {
    early.synced(false);
    expect(await endedAfter(400_000)).toBe(0);
    early.synced(false);
    expect(await endedAfter(400_000)).toBe(0);
    expect(await endedAfter(200_000)).toBe(1);
  });

  it('is left alone once it is full', async () => {
    early.synced(true);
    early.stop();
    expect(await endedAfter(1e9)).toBe(0);
  });
});
