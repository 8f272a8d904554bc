import type { Spread } from './fragment.ts';

/** The keys by which rows are partitioned across instances. Each key is a set of column indexes whose values are known to be equal. */
export type Keys = readonly ReadonlySet<number>[];

export const partitionKeysOf = (spread: Spread): Keys | undefined => (spread.kind === 'parts' ? spread.keys : undefined);

/** Remaps the partition keys after a projection. @param indexesOf a column's new indexes: none, one or several */
export function remapKeys(spread: Spread, indexesOf: (index: number) => readonly number[]): Spread {
  if (spread.kind === 'whole') return spread;
  const keys = spread.keys?.map((key) => new Set([...key].flatMap(indexesOf)));
  return keys?.every((key) => key.size > 0) ? { kind: 'parts', keys } : { kind: 'parts' };
}

/** The distribution after dropping unused columns. The remaining ones keep their indexes. */
export const keepingOnly = (spread: Spread, needed: ReadonlySet<number>): Spread =>
  remapKeys(spread, (index) => (needed.has(index) ? [index] : []));

/** Whether rows with equal values in these columns are already in the same instance. */
export const isPartitionedBy = (spread: Spread, indexes: readonly number[]): boolean =>
  partitionKeysOf(spread)?.every((key) => indexes.some((index) => key.has(index))) ?? false;
