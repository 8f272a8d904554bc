/** Decides how long a call waits for a service that has answered with `Retry-After` (RFC 9110, section 10.2.3). */

import { HOUR_MS } from '../../../base/units.ts';

/** For one call. It covers a limit per hour, and a longer wait would hold the container for nothing. */
const WAITS_MS_MAX = HOUR_MS;
/** A service that always says 0 is asked more and more rarely. */
const DELAY_MS_MIN = 1_000;
const SHARE_OF_WAITS_MIN = 0.1;

/** @param header seconds, or an HTTP date. @returns undefined if the call has failed */
export function retryDelayMs(header: unknown, waitedMs: number, nowMs: number): number | undefined {
  if (typeof header !== 'string') return undefined;
  const text = header.trim();
  const askedMs = /^\d+(\.\d+)?$/.test(text) ? Number(text) * 1_000 : / GMT$/.test(text) ? Date.parse(text) - nowMs : Number.NaN;
  const delayMs = Math.max(askedMs, DELAY_MS_MIN, SHARE_OF_WAITS_MIN * waitedMs);
  return waitedMs + delayMs <= WAITS_MS_MAX ? delayMs : undefined;
}
