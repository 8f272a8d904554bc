import { expect, test } from 'vitest';
import { shareOut } from '../../../../../services/fuxi/core/plan/stage-shares.ts';
import { seededRandom } from '../../../../helpers/seeded-random.ts';

const MIB = 2 ** 20;
const written = (writers: number, mib: number[]) => Array(writers).fill(mib.map((each) => each * MIB));

test.each([
  [0, 1],
  [0.001, 1],
  [0.5, 100],
  [256, 2_000],
])('2,000 partitions of %d MiB get %i instances on 100 slots', (mib, instances) => {
  expect(shareOut({ s1: written(1, Array(2_000).fill(mib)) }, {}, 256 * MIB, 100).shares).toHaveLength(instances);
});

test('a skewed partition is divided if its large side is divisible, and named in any case', () => {
  const sent = { left: written(8, [1, 100, 1, 1]), right: written(2, [1, 1, 1, 1]) };
  const why = (divisible: string[]) => shareOut(sent, { divisible }, 256 * MIB, 4).decisions[1]!.because;
  expect(why(['left'])).toMatch(/^partition 1 has 802.* 4 instances share it/);
  expect(why(['right'])).toMatch(/^partition 1 has 802.* can't be divided/);
});

test('with random sizes, each pair of files of a partition meets in exactly one instance, and the order is kept', () => {
  for (let seed = 0; seed < 300; seed++) {
    const random = seededRandom(seed);
    const scales = Array.from({ length: 1 + random.int(12) }, () => [0, 1, 1, 1, 500][random.int(5)]! * MIB);
    const side = () => Array.from({ length: 1 + random.int(5) }, () => scales.map((scale) => scale * random.int(4)));
    const sent = { a: side(), b: side() };
    const { shares } = shareOut(sent, { divisible: ['a', 'b'] }, 64 * MIB, 1 + random.int(20));
    const pairs = [...scales.keys()].flatMap((partition) => sent.a.flatMap((_, a) => sent.b.map((_, b) => ({ partition, a, b }))));
    const covers = ({ from, to }: { from: number; to: number }, n: number) => from <= n && n < to;
    const meetings = pairs.map(
      (pair) =>
        shares.filter(
          (share) => covers(share, pair.partition) && (!share.slice || covers(share.slice, pair[share.slice.read as 'a' | 'b'])),
        ).length,
    );
    expect([...new Set(meetings)], `seed ${seed}`).toEqual([1]);
    expect(shares).toEqual(shares.toSorted((a, b) => a.from - b.from));
  }
});
