/**
 * Decides when to renew a certificate.
 *
 * Renewal starts at two thirds of the certificate's lifetime. This is early enough that the authority may be down for hours, and late enough that it
 * does not get too many requests. The hosts of a cluster may all have started in the same minute, so each renews up to a twentieth of the lifetime
 * earlier, chosen at random. This jitter spreads the requests over more than an hour. After a failure, the delay is a fraction of the remaining time,
 * so attempts become more frequent towards the end. There are always some attempts left, and when the authority comes back, the hosts do not all
 * contact it in the same second.
 *
 * Invariants, for a lifetime L and any jitter in [0, 1):
 *   1. the first attempt is due in (L × (2/3 − 1/20), L × 2/3] after the start;
 *   2. after a failure before the end, the next attempt comes before the end, if more than a second is left;
 *   3. the urgency never decreases over time.
 */

export interface Validity {
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
}

/** `late`: half of the time between the due time and the expiry has passed, so an operator should investigate. */
export const URGENCIES = ['fresh', 'due', 'late', 'expired'] as const;
export type Urgency = (typeof URGENCIES)[number];

export interface RenewalPlan {
  readonly urgency: Urgency;
  /** Time until the next attempt; 0 means immediately. */
  readonly waitMs: number;
}

const DUE_FRACTION = 2 / 3;
const JITTER_FRACTION = 1 / 20;
/** Retry delay as a fraction of the remaining time. It allows about seven attempts until the remaining time has halved. */
const PAUSE_FRACTION = 1 / 10;
/** Bounds of the retry delay. The minimum prevents a flood of requests near the expiry; the maximum lets a recovered authority be noticed soon. */
export const PAUSE_MS_MIN = 1_000;
export const PAUSE_MS_MAX = 600_000;
/** The retry delay after the expiry, when renewal is impossible. New certificate files are noticed at once, so this only limits logging. */
export const PAUSE_EXPIRED_MS = 60_000;

export function renewalDueMs({ notBeforeMs, notAfterMs }: Validity, jitter: number): number {
  return notBeforeMs + (notAfterMs - notBeforeMs) * (DUE_FRACTION - JITTER_FRACTION * jitter);
}

/** `failedAtMs`: time of the last failed attempt, if any. `jitter`: in [0, 1), chosen once per certificate. */
export function renewalPlan(validity: Validity, nowMs: number, failedAtMs: number | undefined, jitter: number): RenewalPlan {
  const dueMs = renewalDueMs(validity, jitter);
  const tryMs = failedAtMs === undefined ? dueMs : Math.max(dueMs, failedAtMs + pauseMs(validity.notAfterMs - failedAtMs, jitter));
  return { urgency: urgencyAt(validity, nowMs, dueMs), waitMs: Math.max(0, tryMs - nowMs) };
}

function urgencyAt({ notAfterMs }: Validity, nowMs: number, dueMs: number): Urgency {
  if (nowMs >= notAfterMs) return 'expired';
  if (nowMs < dueMs) return 'fresh';
  return nowMs < (dueMs + notAfterMs) / 2 ? 'due' : 'late';
}

function pauseMs(leftMs: number, jitter: number): number {
  if (leftMs <= 0) return PAUSE_EXPIRED_MS;
  return Math.max(PAUSE_MS_MIN, Math.min(PAUSE_MS_MAX, leftMs * PAUSE_FRACTION * (0.75 + 0.5 * jitter)));
}
