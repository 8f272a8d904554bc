import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { mapInParallel } from '../../../services/base/in-parallel.ts';

test('the results have the order of the items', async () => {
  expect(await mapInParallel([1, 2, 3], 2, async (n) => (n === 1 ? nextTurn(n) : n))).toEqual([1, 2, 3]);
});

test("the first item's failure is reported, and nothing starts after a failure", async () => {
  const started: number[] = [];
  const fail = async (n: number) => {
    if (started.push(n) === 1) await nextTurn();
    throw new Error(`item ${n}`);
  };
  await expect(mapInParallel([1, 2, 3], 2, fail)).rejects.toThrow('item 1');
  expect(started).toEqual([1, 2]);
});
