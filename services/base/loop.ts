import type { Clock } from './clock.ts';
import { messageOf } from './errors.ts';
import type { Logger } from './log.ts';

export interface Loop {
  /** Starts the next round at once, or right after the running one. */
  wake(): void;
  stop(): Promise<void>;
  /** Resolves when the loop has stopped. */
  readonly ended: Promise<void>;
}

export interface LoopOptions {
  /** Name for log messages about failed rounds. */
  name: string;
  /** Time from the end of a round to the start of the next. */
  intervalMs: number;
  /** Time until the first round. @default intervalMs */
  firstMs?: number;
  /** Stops the loop when it aborts. */
  signal?: AbortSignal;
  /** Recognizes transient failures, such as a database restart. They are logged at level info. @default none */
  isTransient?(error: unknown): boolean;
  clock: Clock;
  log: Logger;
  /** @returns the time until the next round, if it is not `intervalMs`. */
  round(signal: AbortSignal): Promise<void> | Promise<number>;
}

/** The interval for a loop that has nothing to do until `wake` is called. */
export const UNTIL_WOKEN_MS = 3_600_000;

/** Runs background work in rounds, one after the other. A failed round is logged and does not end the loop. */
export function startLoop(options: LoopOptions): Loop {
  const { name, intervalMs, firstMs = intervalMs, signal, isTransient = () => false, clock, log, round } = options;
  const stopping = new AbortController();
  const stopSignal = signal ? AbortSignal.any([signal, stopping.signal]) : stopping.signal;
  let woken = new AbortController();
  const pause = async (ms: number): Promise<void> => {
    if (ms > 0) await clock.sleep(ms, AbortSignal.any([stopSignal, woken.signal])).catch(() => {});
    woken = new AbortController();
  };
  const run = async (): Promise<void> => {
    await pause(firstMs);
    while (!stopSignal.aborted) {
      let waitMs = intervalMs;
      try {
        waitMs = (await round(stopSignal)) ?? intervalMs;
      } catch (error) {
        if (!stopSignal.aborted) log[isTransient(error) ? 'info' : 'warn']({ error: messageOf(error) }, `${name}.failed`);
      }
      await pause(waitMs);
    }
  };
  const ended = run();
  return {
    wake: () => woken.abort(),
    stop: () => {
      stopping.abort();
      return ended;
    },
    ended,
  };
}
