import type { Priority } from '../contract.ts';
import { FLAGS } from './frame.ts';

/**
 * Priorities determine the order when there is more work than can be done at once, and have no effect otherwise. They apply on a connection whose
 * peer reads slowly (waiting-frames.ts), and on a server near its limits (here).
 *
 * A loaded server refuses bulk calls early, so that there is space for small ones, and reserves some for `high` calls, so that heartbeats get
 * through when everything else is refused. Otherwise a busy server would look like one that is down.
 *
 *   0            1/2                    15/16  1     used share of a limit
 *   |-- all -----|-- normal and high ---|-high-|
 */
const LOW_SHARE = 1 / 2;
/** The share of a limit that only `high` calls may use: 512 of 8,192 calls. Each client runs only a few `high` calls at a time. */
const HIGH_RESERVE = 1 / 16;

/** The part of the limit `bound` that may be in use when a call of this priority is admitted. Small limits are not reduced to zero. */
export function limitForPriority(bound: number, priority: Priority): number {
  switch (priority) {
    case 'high':
      return bound;
    case 'normal':
      return bound - Math.floor(bound * HIGH_RESERVE);
    case 'low':
      return Math.max(1, Math.floor(bound * LOW_SHARE));
  }
}

/** Frame flags for a call's request and for the caller's later frames. */
export function flagsOf(priority: Priority | undefined): number {
  if (priority === 'high') return FLAGS.high;
  return priority === 'low' ? FLAGS.low : 0;
}

/** Frame flags for the response to a request with `flags`: only the priority is kept. */
export function replyFlagsOf(flags: number): number {
  return flags & (FLAGS.high | FLAGS.low);
}

export function priorityOf(flags: number): Priority {
  if ((flags & FLAGS.high) !== 0) return 'high';
  return (flags & FLAGS.low) !== 0 ? 'low' : 'normal';
}
