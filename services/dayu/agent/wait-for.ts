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
export async function waitFor(what: Promise<unknown>, limits: WaitLimits): Promise<boolean> {
  const over = new AbortController();
  try {
    return await Promise.race([what.then(() => true), runOut(limits, over.signal)]);
  } finally {
    over.abort();
  }
}

async function runOut({ ms, hurry, hurriedMs }: WaitLimits, over: AbortSignal): Promise<false> {
  try {
    await delay(ms, undefined, { signal: AbortSignal.any([hurry, over]) });
  } catch {
    if (!over.aborted) await pause(Math.min(ms, hurriedMs), over);
  }
  return false;
}
