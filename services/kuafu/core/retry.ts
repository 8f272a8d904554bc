/**
 * Decides whether a failed attempt may be repeated, based on three facts:
 *
 * - Did the call run? One that was refused or never sent can always be repeated. If its connection broke, it may have run, so only idempotent methods
 *   are repeated.
 * - Was it answered? Errors from a handler are answers, and are final.
 * - Are there other instances? For the address of a service, attempts continue until the deadline. A single address stands for one process, and the
 *   caller may know another one (such as a second replica), so the call fails after a few attempts.
 */
export const TRIES_MAX_AT_ONE_ADDRESS = 3;

export interface Failure {
  /** The connection broke before a reply arrived. */
  broke: boolean;
  /** The call certainly did not reach a handler. */
  neverRan: boolean;
}

export function mayRetry(failure: Failure, options: { idempotent: boolean; manyInstances: boolean; tries: number }): boolean {
  if (!failure.broke && !failure.neverRan) return false;
  if (!failure.neverRan && !options.idempotent) return false;
  return options.manyInstances || options.tries < TRIES_MAX_AT_ONE_ADDRESS;
}
