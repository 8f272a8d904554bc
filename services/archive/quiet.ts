/**
 * Detects how long a database has been quiet (without commits). It writes no WAL then, so its archive would seem to end at the last change.
 *
 * Each writing transaction takes the next transaction id. If none is running and the next id is the same as in an earlier sample, nothing was
 * committed in between. So the WAL as of the earlier sample is still complete.
 */
export interface TransactionSample {
  atMs: number;
  /** Id of the oldest running transaction, or the next id when none runs. */
  oldest: string;
  next: string;
  /** The segment in which the WAL currently ends. */
  segment: string;
}

/** The first sample of the current quiet period. `undefined` while transactions run. */
export type QuietSince = Pick<TransactionSample, 'next' | 'segment'> | undefined;

export function quietSince(before: QuietSince, { oldest, next, segment }: TransactionSample): QuietSince {
  if (before?.next === next) return before;
  return oldest === next ? { next, segment } : undefined;
}
