/** Gives exact instants to rows that were selected in a local time zone, from the same rows as selected in UTC. */
export interface AmbiguousRow {
  /** The row's timestamps as local times, and as instants. Like the other values, they are any text that can be compared. */
  localTimes: string;
  instants: string;
  others: string;
}

/** @returns undefined if it stays unclear which instants a row has */
export function withExactInstants(local: readonly AmbiguousRow[], utc: readonly AmbiguousRow[]): AmbiguousRow[] | undefined {
  const utcGroups = byLocalTimes(utc);
  const groups = [...byLocalTimes(local)].map(([times, rows]) => resolveGroup(rows, utcGroups.get(times) ?? []));
  return groups.every((rows) => rows !== undefined) ? groups.flat() : undefined;
}

function resolveGroup(local: AmbiguousRow[], utc: AmbiguousRow[]): AmbiguousRow[] | undefined {
  const sorted = (rows: AmbiguousRow[], field: keyof AmbiguousRow): string => JSON.stringify(rows.map((row) => row[field]).sort());
  if (local.length !== utc.length) return undefined;
  if (sorted(local, 'others') === sorted(utc, 'others')) return utc;
  if (sorted(local, 'instants') === sorted(utc, 'instants')) return local;
  const { instants } = utc[0]!;
  return utc.every((row) => row.instants === instants) ? local.map((row) => ({ ...row, instants })) : undefined;
}

function byLocalTimes(rows: readonly AmbiguousRow[]): Map<string, AmbiguousRow[]> {
  const groups = new Map<string, AmbiguousRow[]>(rows.map(({ localTimes }) => [localTimes, []]));
  for (const row of rows) groups.get(row.localTimes)!.push(row);
  return groups;
}
