import type { Clock } from '../base/clock.ts';

/**
 * A clock that is read at most once per event loop callback, because reading the system clock takes as long as the rest of authorizing a call. A busy
 * server authorizes dozens of calls from one socket read, and each needs the time twice.
 */
export function perTurnClock(clock: Clock): Pick<Clock, 'nowMs' | 'monotonicMs'> {
  let cachedMs: number | undefined;
  const invalidate = (): void => {
    cachedMs = undefined;
  };
  return {
    nowMs: () => clock.nowMs(),
    monotonicMs() {
      if (cachedMs !== undefined) return cachedMs;
      cachedMs = clock.monotonicMs();
      queueMicrotask(invalidate);
      return cachedMs;
    },
  };
}
