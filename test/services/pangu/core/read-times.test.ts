import { expect, it } from 'vitest';
import { ReadTimes } from '../../../../services/pangu/core/read-times.ts';
import { ReadWindow } from '../../../../services/pangu/core/read-window.ts';

it('holds a read late when it takes longer than 95 of a hundred of that node and size, within bounds', () => {
  const times = new ReadTimes();
  expect(times.lateAfterMs('n1', 4_096)).toBe(500);
  for (let i = 0; i < 64; i++) times.note('n1', 4_096, i < 62 ? 10 : 90);
  for (let i = 0; i < 64; i++) times.note('n1', 1 << 20, 2_000);
  for (let i = 0; i < 64; i++) times.note('n2', 4_096, 0.1);
  expect(times.lateAfterMs('n1', 4_096)).toBe(10);
  expect(times.lateAfterMs('n1', 1 << 20)).toBe(500);
  expect(times.lateAfterMs('n2', 4_096)).toBe(5);
});

it('pays for one more read of twenty, and for a moment in which a server stands still', () => {
  const times = new ReadTimes();
  let made = 0;
  for (let i = 0; i < 10_000; i++) {
    times.refillBudget();
    if (times.takeToken()) made++;
  }
  expect(made).toBeGreaterThan(500);
  expect(made).toBeLessThanOrEqual(10_000 / 20 + 32);
});

it('says that a node stands still when it was overtaken again and again, and answered nothing between', () => {
  const times = new ReadTimes();
  const overtaken = () => times.noteOvertaken('n1', 4_096, 50);
  expect([overtaken(), overtaken(), overtaken()]).toEqual([false, false, true]);
  times.note('n1', 4_096, 1);
  expect(overtaken()).toBe(false);
});

it('asks for more ahead, in larger pieces, when its owner waits, within bounds, and for less when it does not', () => {
  const window = new ReadWindow();
  const mebibytes = (): number[] => [window.bytes, window.pieceBytes].map((bytes) => bytes / 2 ** 20);
  const seen = [mebibytes()];
  for (let i = 0; i < 4; i++) {
    window.adapt(true);
    seen.push(mebibytes());
  }
  expect(seen).toEqual([
    [2, 1],
    [4, 1],
    [8, 2],
    [16, 4],
    [16, 4],
  ]);
  for (let i = 0; i < 64 * 3; i++) window.adapt(false);
  expect(mebibytes()).toEqual([2, 1]);
});
