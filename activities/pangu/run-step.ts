import { Context } from '@temporalio/activity';
import { RateLimiter, ratePerCopy } from '../../services/pangu/core/pace.ts';
import type { WorkStep } from '../../services/pangu/work-contract.ts';

/**
 * Gives one step (activity call) of a repair, balance or drain its heartbeats, time limit and rate limit. When a pause, a new rate or a cancellation
 * stops the step, it starts nothing new, waits for running copies and returns its counts, so every copy is counted.
 */
export interface StepControl {
  /** Whether the step may start more work: it has time left and is not cancelled. */
  canContinue(): boolean;
  /** Waits until the rate limit allows these bytes. Returns false if the step must stop. */
  admit(bytes: number): Promise<boolean>;
  countCopied(bytes: number): void;
  sleep(ms: number): Promise<void>;
  elapsedMs(): number;
  /** The rate limit of each copy when `atOnce` copies run in parallel. */
  ratePerCopy(atOnce: number): number;
  readonly total: Pick<WorkStep, 'replicas' | 'bytes'>;
}

export interface StepRequest {
  stepMs: number;
  bytesPerSecond: number;
}

/** Interval between heartbeats, well below the heartbeat timeout. */
const HEARTBEAT_MS = 2_000;

export async function runStep<T>({ stepMs, bytesPerSecond }: StepRequest, work: (step: StepControl) => Promise<T>): Promise<T> {
  const context = Context.current();
  const { cancellationSignal } = context;
  const beganAtMs = performance.now();
  const total = { replicas: 0, bytes: 0 };
  const pace = new RateLimiter(bytesPerSecond);
  const beat = setInterval(() => context.heartbeat(total), HEARTBEAT_MS);
  const canContinue = (): boolean => !cancellationSignal.aborted && performance.now() < beganAtMs + stepMs;
  const sleep = (ms: number): Promise<void> => context.sleep(ms).catch(() => {});
  try {
    return await work({
      canContinue,
      sleep,
      total,
      ratePerCopy: (atOnce) => ratePerCopy(bytesPerSecond, atOnce),
      elapsedMs: () => performance.now() - beganAtMs,
      admit: async (bytes) => {
        await sleep(pace.take(bytes, performance.now()));
        return !cancellationSignal.aborted;
      },
      countCopied: (bytes) => {
        total.replicas++;
        total.bytes += bytes;
        context.heartbeat(total);
      },
    });
  } finally {
    clearInterval(beat);
  }
}

/** Long enough to try each replica of the largest chunk as the source, on a slow disk. */
export const MOVE_TIMEOUT_MS = 15 * 60_000;

/** Summarises why replicas are waiting: `3 replicas: being written to; 1 replica: no other server has 64 bytes free`. */
export function describeWaiting(waiting: ReadonlyMap<string, number>): string {
  return [...waiting]
    .map(([why, count]) => `${count} ${count === 1 ? 'replica' : 'replicas'}: ${why}`)
    .join('; ')
    .slice(0, 500);
}
