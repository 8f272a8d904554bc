import { setMaxListeners } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';

/** A clock that can be replaced in tests. `nowMs` is wall time (Unix, ms). `monotonicMs` never goes back and is for durations. */
export interface Clock {
  nowMs(): number;
  monotonicMs(): number;
  /** Resolves after `ms`, or rejects with the signal's reason if it aborts first. `ref: false`: the timer does not keep the process running. */
  sleep(ms: number, signal?: AbortSignal, options?: { ref?: boolean }): Promise<void>;
}

export const systemClock: Clock = {
  nowMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  sleep(ms, signal, { ref = true } = {}) {
    if (!signal) return delay(ms, undefined, { ref });
    // Many calls can wait on the same client signal, so turn off Node's warning about too many listeners.
    setMaxListeners(0, signal);
    return delay(ms, undefined, { signal, ref });
  },
};
