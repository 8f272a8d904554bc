import { expect, it } from 'vitest';
import { KeyBatches } from '../../../../../services/fuxi/core/node/key-batches.ts';
import { seededRandom } from '../../../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../../../helpers/seeds.ts';

it('generated keys fill each batch as far as its limits allow, and only a single key exceeds them', () => {
  const random = seededRandom(RUN_SEED);
  for (let round = 0; round < 300; round++) {
    const limits = { rows: 1 + random.int(8), bytes: 1 + random.int(100) };
    const keys = Array.from({ length: 1 + random.int(30) }, () => ({ rows: 1 + random.int(5), bytes: random.int(40) }));
    const batches = new KeyBatches(limits);
    for (const { rows, bytes } of keys) batches.add(rows, bytes);
    const sum = (field: 'rows' | 'bytes', from: number, to: number) => keys.slice(from, to).reduce((total, key) => total + key[field], 0);
    const fits = (from: number, to: number) => sum('rows', from, to) <= limits.rows && sum('bytes', from, to) <= limits.bytes;

    const first = random.int(keys.length);
    const bounds = batches.boundsOf(first, keys.length);
    expect([bounds[0], bounds.at(-1)]).toEqual([first, keys.length]);
    for (const [i, to] of bounds.slice(1).entries()) {
      const from = bounds[i]!;
      expect(to === from + 1 || (to > from && fits(from, to))).toBe(true);
      expect(to === keys.length || !fits(from, to + 1)).toBe(true);
      expect(batches.firstRowOf(to)).toBe(sum('rows', 0, to));
    }
  }
});
