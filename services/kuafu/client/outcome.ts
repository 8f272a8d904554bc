import { hasCode } from '../../base/errors.ts';
import { KuafuError } from '../contract.ts';
import type { Outcome } from '../core/breaker.ts';

/** Cap on the retry-after delay that a server can request, because the caller has its own deadline. */
const RETRY_AFTER_MS_MAX = 1_000;

/** Classifies a failed attempt for its instance's circuit breaker. `unanswered`: timeout or silent peer. `neverRan`: no handler got it. */
export function outcomeOf(error: unknown, failure: { broke: boolean; neverRan: boolean }, unanswered: boolean): Outcome {
  if (unanswered) return 'unanswered';
  // An instance that cannot take calls counts as failed, whether the client or the server detects it.
  if (failure.broke || (failure.neverRan && hasCode(error, 'Unavailable'))) return 'broke';
  // If the caller gave up, the instance may have been about to answer.
  return hasCode(error, 'Cancelled', 'DeadlineExceeded') ? 'abandoned' : 'answered';
}

/** The minimum pause before a refused call is repeated. */
export function retryAfterMs(error: unknown): number {
  const hint = error instanceof KuafuError ? error.details.retryAfterMs : undefined;
  return typeof hint === 'number' ? Math.min(hint, RETRY_AFTER_MS_MAX) : 0;
}
