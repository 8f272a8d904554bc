/**
 * An idle database writes no log, so the archive would seem to end at the last change. This finds out how long nothing has been committed.
 *
 * Each transaction that changes something takes the next number. If no transaction is running and the next number is the same as at an earlier
 * look, nothing was committed in between. So the log up to the earlier look is complete.
 */
export interface Look {
  atMs: number;
  /** Id of the oldest running transaction, or the next id when none runs. */
  oldest: string;
  next: string;
  /** The segment in which the log ends. */
  segment: string;
}

/** The first look of an idle time. `undefined` while transactions run. */
export type QuietSince = Pick<Look, 'next' | 'segment'> | undefined;

export function quietSince(before: QuietSince, { oldest, next, segment }: Look): QuietSince {
  if (before?.next === next) return before;
  return oldest === next ? { next, segment } : undefined;
}
