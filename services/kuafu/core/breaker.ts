/**
 * A circuit breaker for one instance, so that only a few callers lose time on a failing instance. Failures open the breaker, and calls go to other
 * instances while it is open. When the open time is over, one call is sent as a probe, and its result closes or reopens the breaker.
 *
 *   closed ----failures----> open ----time is over, a call starts----> halfOpen
 *     ^                       ^                                            |
 *     |                       +------------- a failure, twice the time ----+
 *     +---------------------- any answer ----------------------------------+
 *
 * Any answer of a handler, even an error, shows that the instance works. How many failures open the breaker depends on their cost:
 * - `unanswered` (a timeout): one. The caller has waited for the whole timeout, and a hanging process keeps its connections, so there is no other
 *   sign.
 * - `broke` (a broken or refused connection, or an instance that cannot take the call): three in a row, since one can be a restart or a lost packet.
 *   Or half of at least 20 attempts in 10 s, for an instance that fails often, but never three times in a row.
 *
 * The breaker is only a preference. If it is open for all instances, one of them is called anyway (pick.ts), and any answer closes its breaker. So a
 * cluster that recovers is noticed at once.
 *
 * Invariants: 1. `halfOpen` lets one call through at a time; 2. if several calls fail together, the first one opens the breaker and the others change
 * nothing; 3. a breaker without failures is the constant CLOSED, so successful calls allocate nothing.
 */
export type Breaker =
  | {
      readonly kind: 'closed';
      /** Number of failures in a row. */
      readonly inRow: number;
      /** Counts since the first failure of the time window; both 0 if there was none. */
      readonly failed: number;
      readonly answered: number;
      readonly sinceMs: number;
    }
  | { readonly kind: 'open'; readonly untilMs: number; readonly times: number }
  | { readonly kind: 'halfOpen'; readonly probing: boolean; readonly times: number };

/** How an attempt ended. `abandoned`: its caller gave up, which says nothing about the instance. */
export type Outcome = 'answered' | 'unanswered' | 'broke' | 'abandoned';

export const CLOSED: Breaker = { kind: 'closed', inRow: 0, failed: 0, answered: 0, sinceMs: 0 };

const IN_ROW_MAX = 3;
const WINDOW_MS = 10_000;
const WINDOW_TRIES_MIN = 20;
const FAILED_SHARE_MAX = 1 / 2;
/** Initial open time, short so that a brief pause costs little. It doubles each time, so that a dead host costs only an occasional call. */
const OPEN_MS = 500;
const OPEN_MS_MAX = 8_000;

/** Whether the breaker lets a call through to its instance. */
export function allowsCall(breaker: Breaker, nowMs: number): boolean {
  switch (breaker.kind) {
    case 'closed':
      return true;
    case 'open':
      return nowMs >= breaker.untilMs;
    case 'halfOpen':
      return !breaker.probing;
  }
}

/** Whether the breaker is closed and has no failure in its time window, so that it need not be kept. */
export function hasNoRecentFailures(breaker: Breaker, nowMs: number): boolean {
  return breaker.kind === 'closed' && (breaker.failed === 0 || nowMs - breaker.sinceMs > WINDOW_MS);
}

/** Returns the breaker's state after a call to its instance starts. */
export function breakerAfterStart(breaker: Breaker, nowMs: number): Breaker {
  if (breaker.kind === 'closed' || !allowsCall(breaker, nowMs)) return breaker;
  return { kind: 'halfOpen', probing: true, times: breaker.times };
}

/** Returns the breaker's state after a call to its instance ends. */
export function breakerAfterEnd(breaker: Breaker, outcome: Outcome, nowMs: number): Breaker {
  if (outcome === 'abandoned') return breaker.kind === 'halfOpen' ? { ...breaker, probing: false } : breaker;
  switch (breaker.kind) {
    case 'closed':
      return outcome === 'answered' ? answered(breaker, nowMs) : failed(breaker, outcome, nowMs);
    case 'open':
      return outcome === 'answered' ? CLOSED : breaker;
    case 'halfOpen':
      return outcome === 'answered' ? CLOSED : becomeOpen(breaker.times, nowMs);
  }
}

type Closed = Extract<Breaker, { kind: 'closed' }>;

function answered(breaker: Closed, nowMs: number): Breaker {
  if (breaker.failed === 0) return breaker;
  if (nowMs - breaker.sinceMs > WINDOW_MS) return CLOSED;
  return { ...breaker, inRow: 0, answered: breaker.answered + 1 };
}

function failed(breaker: Closed, outcome: 'unanswered' | 'broke', nowMs: number): Breaker {
  if (outcome === 'unanswered') return becomeOpen(0, nowMs);
  const fresh = hasNoRecentFailures(breaker, nowMs);
  const next: Closed = {
    kind: 'closed',
    inRow: breaker.inRow + 1,
    failed: fresh ? 1 : breaker.failed + 1,
    answered: fresh ? 0 : breaker.answered,
    sinceMs: fresh ? nowMs : breaker.sinceMs,
  };
  const tries = next.failed + next.answered;
  const often = tries >= WINDOW_TRIES_MIN && next.failed >= tries * FAILED_SHARE_MAX;
  return next.inRow >= IN_ROW_MAX || often ? becomeOpen(0, nowMs) : next;
}

/** `times`: how often the breaker has opened since the last answer. */
function becomeOpen(times: number, nowMs: number): Breaker {
  return { kind: 'open', untilMs: nowMs + Math.min(OPEN_MS_MAX, OPEN_MS * 2 ** times), times: times + 1 };
}
