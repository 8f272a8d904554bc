import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/log.ts';
import { startLoop } from '../../base/loop.ts';
import type { AnomalyStore } from '../store.ts';

/** Half a year, so that one quarter can be compared with the previous one. */
const KEEP_MS = 180 * 24 * 3_600_000;
const INTERVAL_MS = 3_600_000;

export interface ForgetOptions {
  store: AnomalyStore;
  clock: Clock;
  log: Logger;
  signal: AbortSignal;
}

/** Deletes stored alerts ("anomalies") that were resolved long ago, so that the table does not grow forever. Runs until the signal aborts. */
export function deleteOldAlerts({ store, log, ...options }: ForgetOptions): Promise<void> {
  const round = async (): Promise<void> => {
    const forgotten = await store.forget(KEEP_MS);
    if (forgotten > 0) log.info({ forgotten }, 'events.forgotten');
  };
  return startLoop({ name: 'events.forget', intervalMs: INTERVAL_MS, firstMs: 0, log, ...options, round }).ended;
}
