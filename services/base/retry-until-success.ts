import { type BackoffOptions, backoffMs } from './backoff.ts';
import { type PauseOptions, pause } from './pause.ts';
import { type Random, systemRandom } from './random.ts';

export interface RetryOptions extends PauseOptions {
  signal: AbortSignal;
  /** Called after each failure, before the pause. `tries` starts at 1. */
  onFailure(error: unknown, tries: number): void;
  backoff?: BackoffOptions;
  random?: Random;
}

/** Retries `work` with exponential backoff until it succeeds. @returns undefined if the signal aborted first. */
export async function retryUntilSuccess<T>(work: () => Promise<T>, options: RetryOptions): Promise<T | undefined> {
  const { signal, onFailure, backoff, random = systemRandom, ...pauseOptions } = options;
  for (let tries = 1; !signal.aborted; tries++) {
    try {
      return await work();
    } catch (error) {
      onFailure(error, tries);
      await pause(backoffMs(tries, random, backoff), signal, pauseOptions);
    }
  }
  return undefined;
}
