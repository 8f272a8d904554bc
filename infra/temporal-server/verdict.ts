/**
 * Decides when a running server must be restarted.
 *
 * Servers find each other in Postgres only at their start, and by gossip from then on. After a partition, each side thinks that the other is dead and
 * takes all shards, again and again. Temporal heals that by chance, and only between servers that saw each other at their start. A restart always does.
 */

export type Observation =
  /** A restart would not help. */
  | { kind: 'no-database' }
  | { kind: 'failing'; problem: string }
  /** `otherRings` are those of the servers that answer, but are not in `ring`. All rings are sorted. */
  | { kind: 'serving'; ring: readonly string[]; otherRings: readonly (readonly string[])[] };

export interface Suspicion {
  kind: 'wedged' | 'split';
  sinceMs: number;
  checks: number;
}

/** A wedged server gets longer, because an overloaded one looks the same. */
const PATIENCE_MS = { wedged: 30_000, split: 4_000 } as const;
/** Time alone proves nothing, because the whole host may have been frozen. */
const CHECKS_MIN = 3;

/** A total order, so that exactly one side of a split stays: the larger, or else the one with the lowest address. */
const outranks = (a: readonly string[], b: readonly string[]): boolean =>
  a.length === b.length ? a.join() < b.join() : a.length > b.length;

export function nextSuspicion(before: Suspicion | undefined, seen: Observation, nowMs: number): Suspicion | undefined {
  if (seen.kind === 'no-database') return undefined;
  if (seen.kind === 'serving' && !seen.otherRings.some((other) => outranks(other, seen.ring))) return undefined;
  const kind = seen.kind === 'failing' ? 'wedged' : 'split';
  return before?.kind === kind ? { ...before, checks: before.checks + 1 } : { kind, sinceMs: nowMs, checks: 1 };
}

export const mustRestart = ({ kind, sinceMs, checks }: Suspicion, nowMs: number): boolean =>
  checks >= CHECKS_MIN && nowMs - sinceMs >= PATIENCE_MS[kind];
