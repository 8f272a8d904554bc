/** The waits of a running attempt, as Tubo reports them to the TaskMaster. */

import type { WaitKind } from './progress-contract.ts';

/** A job reports a wait as such only after this time. */
export const LONG_WAIT_MS = 10_000;

export interface WaitCause {
  kind: Extract<WaitKind, 'libraries' | 'image' | 'lock'>;
  /** For a lock: what is locked. */
  subject?: string | undefined;
}

export interface AttemptWait extends WaitCause {
  instance: number;
  state: 'begun' | 'long' | 'over';
  /** How long it has lasted so far. */
  ms: number;
}

export function describeWaitCause({ kind, subject }: WaitCause): string {
  if (kind !== 'lock') return `its ${kind}`;
  return subject === undefined ? 'a lock' : `a lock on ${subject}`;
}
