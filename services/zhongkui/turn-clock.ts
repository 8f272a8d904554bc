import type { Clock } from '../base/clock.ts';

/**
 * A clock that is read at most once per event loop callback. A busy server checks dozens of calls from one socket read, each needs the time twice,
 * and reading the system clock would take as long as the rest of the check.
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
