import { cpus } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';

/** An idle cluster and idle peers take less than this together. */
const QUIET_CPUS = 0.5;
const WAIT_SECONDS_MAX = 30;

export const hostBusyMs = (): number => cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq, 0);

/** Waits for the work that a system does after it has answered, which would slow down the next one. @returns its seconds */
export async function untilQuiet(): Promise<number> {
  for (let seconds = 0; seconds < WAIT_SECONDS_MAX; seconds++) {
    const beforeMs = hostBusyMs();
    await delay(1_000);
    if (hostBusyMs() - beforeMs < 1_000 * QUIET_CPUS) return seconds;
  }
  return WAIT_SECONDS_MAX;
}
