import { setTimeout as delay } from 'node:timers/promises';

const PAUSE_MS_MIN = 10;
const PAUSE_MS_MAX = 2_000;

/**
 * Returns the result of `check` once it does not throw, or its last error after the timeout. A cheap check is repeated every 10 ms. An expensive
 * one, such as a command, gets longer pauses, so that waiting does not take the processors from what is awaited.
 */
export async function eventually<T>(check: () => T | Promise<T>, timeoutMs = 60_000, pauseMsMin = PAUSE_MS_MIN): Promise<T> {
  const startedMs = performance.now();
  for (;;) {
    const triedMs = performance.now();
    try {
      return await check();
    } catch (error) {
      const nowMs = performance.now();
      if (triedMs - startedMs > timeoutMs) throw error;
      await delay(Math.max(pauseMsMin, Math.min(2 * (nowMs - triedMs), (nowMs - startedMs) / 4, PAUSE_MS_MAX)));
    }
  }
}
