import { expect, it } from 'vitest';
import { SortedRuns } from '../../../../services/pangu/client/sorted-runs.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';

it.each([0, 7, 10, 1_003])('sorts %i entries of which ten fit into memory', async (count) => {
  const random = seededRandom(count);
  const runs = new SortedRuns<{ text: string }>(10);
  const keys = Array.from({ length: count }, () => `${random.int(500)}\n键\u2028\u2029\r`);
  for (const key of keys) await runs.add(key, { text: `of ${key}` });
  const found: string[] = [];
  for await (const { key, value } of runs.read()) {
    expect(value).toEqual({ text: `of ${key}` });
    found.push(key);
  }
  await runs.close();
  expect(found).toEqual(keys.sort());
});
