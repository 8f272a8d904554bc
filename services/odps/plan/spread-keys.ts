import type { Spread } from './fragment.ts';

export type Keys = readonly ReadonlySet<number>[];

export const keysOf = (spread: Spread): Keys | undefined => (spread.kind === 'parts' ? spread.keys : undefined);

/** Remaps the partition keys after a projection. @param indexesOf a column's new indexes: none, one or several */
export function moved(spread: Spread, placesOf: (place: number) => readonly number[]): Spread {
  if (spread.kind === 'whole') return spread;
  const keys = spread.keys?.map((key) => new Set([...key].flatMap(placesOf)));
  return keys?.every((key) => key.size > 0) ? { kind: 'parts', keys } : { kind: 'parts' };
}

/** The distribution after dropping unused columns. The remaining ones keep their indexes. */
export const keepingOnly = (spread: Spread, needed: ReadonlySet<number>): Spread =>
  moved(spread, (place) => (needed.has(place) ? [place] : []));

/** Whether rows with equal values in these columns are already in the same instance. */
export const isSharedOutBy = (spread: Spread, places: readonly number[]): boolean =>
  keysOf(spread)?.every((key) => places.some((place) => key.has(place))) ?? false;
