import { expect, it } from 'vitest';
import { PATIENCE_MS, SuspectRows } from '../../../../../services/fuxi/core/node/suspect-rows.ts';
import { seededRandom } from '../../../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../../../helpers/seeds.ts';

/** Calls the rows one by one, as an attempt does. A call takes 100 ms. */
function play(rows: number, isBad: (row: number) => boolean, accepts: (nowMs: number) => boolean) {
  const [suspects, blamed] = [new SuspectRows(), [] as number[]];
  let [nowMs, refused] = [0, 0];
  const call = (row: number): void => {
    nowMs += suspects.takeDelayMs() + 100;
    const isUp = accepts(nowMs);
    refused += Number(!isUp);
    if (isUp && !isBad(row)) suspects.recordSuccess(row);
    else suspects.recordFailure({ row, error: '' });
  };
  for (let row = 0; row <= rows; row++) {
    if (row < rows) call(row);
    for (;;) {
      blamed.push(...suspects.takeBlamed().map((each) => each.row));
      const next = suspects.next(row === rows);
      if (next === undefined) break;
      call(next);
    }
  }
  return { blamed: blamed.sort((a, b) => a - b), refused, nowMs };
}

it('blames exactly the bad rows during generated outages and limits', () => {
  const random = seededRandom(RUN_SEED);
  for (let round = 0; round < 300; round++) {
    const rows = 1 + random.int(200);
    const bad = [...Array(rows).keys()].filter((row) => row % 4 === 0 && random.int(10) === 0);
    const [fromMs, lengthMs, limit] = [random.int(rows * 100), random.int(60_000), 5 + random.int(100)];
    const calls = new Map<number, number>();
    const isWithinLimit = (period: number): boolean => calls.set(period, (calls.get(period) ?? 0) + 1).get(period)! <= limit;
    const accepts = (nowMs: number): boolean => (nowMs < fromMs || nowMs > fromMs + lengthMs) && isWithinLimit(Math.floor(nowMs / 10_000));
    expect(play(rows, (row) => bad.includes(row), accepts).blamed).toEqual(bad);
  }
});

it('sends few calls into an outage, and does not wait for one bad row', () => {
  expect(
    play(
      100,
      () => false,
      (nowMs) => nowMs < 1_000 || nowMs > 21_000,
    ).refused,
  ).toBeLessThan(8);
  expect(
    play(
      100,
      (row) => row === 7,
      () => true,
    ),
  ).toMatchObject({ blamed: [7], nowMs: 10_100 });
});

it('outlasts an outage of four minutes, also if the last row is reached during it', () => {
  for (const rows of [20, 100])
    expect(
      play(
        rows,
        () => false,
        (nowMs) => nowMs < 1_000 || nowMs > 241_000,
      ).blamed,
    ).toEqual([]);
});

it('ends if all rows are bad', () => {
  const { blamed, nowMs } = play(
    100,
    () => true,
    () => true,
  );
  expect(blamed).toHaveLength(100);
  expect(nowMs).toBeLessThan(1.2 * PATIENCE_MS.meanwhile);
});
