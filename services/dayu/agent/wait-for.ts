import { setTimeout as delay } from 'node:timers/promises';
import { pause } from '../../base/pause.ts';

export interface WaitLimits {
  ms: number;
  /** Aborts when the node is shutting down, which shortens the wait. */
  hurry: AbortSignal;
  /** Time limit once `hurry` has aborted. */
  hurriedMs: number;
}

/** Waits for `work` up to a time limit, which shrinks if the node shuts down. @returns whether it resolved in time. */
export async function waitFor(work: Promise<unknown>, limits: WaitLimits): Promise<boolean> {
  const waitEnded = new AbortController();
  try {
    return await Promise.race([work.then(() => true), runOut(limits, waitEnded.signal)]);
  } finally {
    waitEnded.abort();
  }
}

async function runOut({ ms, hurry, hurriedMs }: WaitLimits, waitEnded: AbortSignal): Promise<false> {
  try {
    await delay(ms, undefined, { signal: AbortSignal.any([hurry, waitEnded]) });
  } catch {
    if (!waitEnded.aborted) await pause(Math.min(ms, hurriedMs), waitEnded);
  }
  return false;
}
