/**
 * Steps that usually take some milliseconds run as local activities: in the worker that runs the workflow, and without the server. A small job consists mostly of
 * such steps, so this saves most of its history. If a step takes long or has to be retried, it runs as a normal activity, because that adds no events while it
 * waits.
 *
 * The result of a short step is kept when its workflow task completes. If a signal or cancellation arrives before that, and the workflow ends in this task,
 * Temporal rejects the task, and the step runs again. So it must be repeatable, and nothing that it did may be taken back.
 *
 * Local activities that run side by side can end in any order, but when a history is replayed, they end in the order in which they started. So those of one workflow
 * take turns (`Turns`). Otherwise the containers and results of one task could go to another.
 *
 * While a local activity runs, start no timer that its end would cancel. When a history is replayed, that end can come earlier than it did, and then the timer
 * is never started, although the history has it.
 */
import {
  ActivityFailure,
  type ActivityInterfaceFor,
  type ActivityOptions,
  ApplicationFailure,
  proxyActivities,
  proxyLocalActivities,
  TimeoutFailure,
} from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';

type Steps = ActivityInterfaceFor<
  Pick<Activities, 'planJob' | 'readFacts' | 'publishJob' | 'cleanupJob' | 'exchange' | 'readSchedule' | 'hasStarted'>
>;

/** Runs one short step of a workflow after the other. Workflows that an older version started have none. */
export class Turns {
  #last: Promise<unknown> = Promise.resolve();

  take<T>(step: () => Promise<T>): Promise<T> {
    const taken = this.#last.then(step);
    this.#last = taken.catch(() => {});
    return taken;
  }
}

/** Called in the same way as normal activities; the only option of a single call is its summary. */
const local = proxyLocalActivities({ startToCloseTimeout: '3 seconds', retry: { maximumAttempts: 1 } }) as unknown as Steps;

/**
 * `isShort`: false for workflows of an older version, whose histories have normal activities only. `options`: of the normal activity. `onLong`: called when that
 * one starts.
 */
export async function runStep<T>(
  isShort: boolean,
  options: ActivityOptions,
  step: (steps: Steps) => Promise<T>,
  { onLong, turns }: { onLong?: () => void; turns?: Turns | undefined } = {},
): Promise<T> {
  if (isShort) {
    try {
      return await (turns ? turns.take(() => step(local)) : step(local));
    } catch (error) {
      // When a history is replayed, a timeout is not wrapped in an ActivityFailure.
      const cause = error instanceof ActivityFailure ? error.cause : error;
      const mayWorkLater = cause instanceof TimeoutFailure || (cause instanceof ApplicationFailure && !cause.nonRetryable);
      if (!mayWorkLater) throw error;
    }
  }
  onLong?.();
  return step(proxyActivities<Activities>(options));
}
