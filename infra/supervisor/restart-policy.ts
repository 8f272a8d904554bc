import { type BackoffOptions, backoffMs } from '../../services/base/backoff.ts';
import type { Random } from '../../services/base/random.ts';

/**
 * Backoff before the launcher restarts a process that died. Short at first, because most crashes are isolated and work is waiting. It then grows, so
 * that a crash loop does not use up the CPU, and resets once the process has been up for `STABLE_MS`.
 */
const RESTART: Required<Pick<BackoffOptions, 'firstMs' | 'maxMs'>> = { firstMs: 200, maxMs: 5_000 };
const STABLE_MS = 10_000;

/** Returns the new count of consecutive failures and the restart delay. `upMs`: how long the process was ready before it died, or 0. */
export function restartBackoff(failures: number, upMs: number, random: Random): { failures: number; delayMs: number } {
  const counted = upMs >= STABLE_MS ? 1 : failures + 1;
  return { failures: counted, delayMs: backoffMs(counted, random, RESTART) };
}
