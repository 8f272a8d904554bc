/**
 * Returns the first `limit` names in sorted order, without duplicates and without sorting all of them. Each name is only compared with the
 * largest one kept so far. Sorting a million names at once would block the process for other requests.
 */
export function firstSortedNames(names: Iterable<string>, limit: number): string[] {
  let kept: string[] = [];
  let bound: string | undefined;
  const compact = (): void => {
    kept = [...new Set(kept)].sort().slice(0, limit);
    bound = kept.length === limit ? kept.at(-1) : undefined;
  };
  for (const name of names) {
    if (bound !== undefined && name >= bound) continue;
    kept.push(name);
    if (kept.length >= 2 * limit) compact();
  }
  compact();
  return kept;
}
