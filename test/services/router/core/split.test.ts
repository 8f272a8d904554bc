import { expect, test } from 'vitest';
import { TrafficSplit } from '../../../../services/router/core/split.ts';

const VERSIONS = ['1.0.0', '2.0.0', '3.0.0'];
/** How many of so many requests each version may get. */
const counted = (split: TrafficSplit, requests: number): number[] => {
  const counts = VERSIONS.map(() => 0);
  for (let i = 0; i < requests; i++) {
    const isMeant = split.next();
    for (const [n, version] of VERSIONS.entries()) if (isMeant(version)) counts[n]!++;
  }
  return counts;
};

test.each([
  [{ '2.0.0': 10 }, [90, 10, 90]],
  [{ '2.0.0': 50 }, [50, 50, 50]],
  [{ '2.0.0': 100 }, [0, 100, 0]],
  [{ '2.0.0': 0 }, [100, 0, 100]],
  [{ '1.0.0': 70, '2.0.0': 5 }, [70, 5, 25]],
])('%j', (shares, of100) => {
  const split = new TrafficSplit(shares);
  expect(counted(split, 100)).toEqual(of100);
  expect(counted(split, 1_000)).toEqual(of100.map((count) => count * 10));
});

test('a small share comes evenly, not in a row', () => {
  const split = new TrafficSplit({ '2.0.0': 10 });
  for (let i = 0; i < 20; i++) expect(counted(split, 10)[1]).toBe(1);
});
