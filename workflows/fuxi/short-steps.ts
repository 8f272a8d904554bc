/**
 * Runs a job's *short steps*, the activities that usually take a few milliseconds, as local activities: in the workflow's worker, without the
 * Temporal server. A small job consists mostly of such steps, so this saves most of its history. If a step takes long or has to be retried, it runs
 * as a normal activity, which adds no events while it waits. Four rules follow:
 * - A short step must be idempotent, and its effects must never need undoing. Its result is recorded when its workflow task completes. If a signal or
 *   cancellation arrives before that, and the workflow ends in this task, Temporal rejects the task, and the step runs again.
 * - The short steps of one workflow are serialized. Concurrent local activities can end in any order, but on replay they end in the
 *   order in which they started, so the containers and results of one task could go to another.
 * - While a local activity runs, start no timer that its completion would cancel. On replay the activity can complete earlier, and the timer is then
 *   never started, although the history has it.
 * - They must not keep a workflow task open until Temporal starts the next, whose events a replay could deliver in another order.
 */

import { ActivityFailure, type ActivityOptions, ApplicationFailure, proxyLocalActivities, TimeoutFailure } from '@temporalio/workflow';
import type { Job } from '../../services/fuxi/core/document/job.ts';
import type { JobActivities } from './job-activities.ts';
import { jobActivities } from './job-activities.ts';

/** The end of the workflow's last local activity. Each workflow has its own instance of this module. */
let lastStep: Promise<unknown> = Promise.resolve();

/** The local activities that have followed each other in one workflow task. Within that task, only they advance the workflow's clock. */
const streak = { startMs: 0, endMs: 0, steps: 0 };
/** With one more local activity, this stays well below the 10 s of a workflow task. */
const STREAK_MS_MAX = 3_000;
/** That clock leaves out the time between them. */
const STREAK_STEPS_MAX = 50;

function inTurn<T>(step: () => Promise<T>): Promise<T> {
  const result = lastStep.then(() => inStreak(step));
  lastStep = result.catch(() => {});
  return result;
}

async function inStreak<T>(step: () => Promise<T>): Promise<T> {
  if (Date.now() > streak.endMs) Object.assign(streak, { startMs: Date.now(), steps: 0 });
  if (Date.now() - streak.startMs > STREAK_MS_MAX || ++streak.steps > STREAK_STEPS_MAX)
    throw ApplicationFailure.retryable('the workflow task has no time for a local activity');
  return step().finally(() => (streak.endMs = Date.now()));
}

/** Proxy for local activities, typed like normal ones. The only option that a single call may pass is its summary. */
export const local = proxyLocalActivities({ startToCloseTimeout: '3 seconds', retry: { maximumAttempts: 1 } }) as unknown as JobActivities;

/** Runs a step as a local activity. After a timeout or retryable failure, calls `onFallback` and runs it as a normal activity with `options`. */
export async function runStep<T>(
  options: ActivityOptions,
  step: (steps: JobActivities) => Promise<T>,
  { isLocal = true, onFallback = (): unknown => undefined } = {},
): Promise<T> {
  if (isLocal) {
    try {
      return await inTurn(() => step(local));
    } catch (error) {
      // When a history is replayed, a timeout is not wrapped in an ActivityFailure.
      const cause = error instanceof ActivityFailure ? error.cause : error;
      const isRetryable = cause instanceof TimeoutFailure || (cause instanceof ApplicationFailure && !cause.nonRetryable);
      if (!isRetryable) throw error;
    }
  }
  onFallback();
  return step(jobActivities(options));
}

/** The Web UI's timeline shows only the name of a local activity, and not its summary. */
export const exchangeOf = (
  steps: JobActivities,
  { want, holding }: { want: number; holding: readonly unknown[] },
): JobActivities['exchange'] =>
  steps !== local ? steps.exchange : want > holding.length ? steps.requestContainers : steps.returnContainers;

const LOCAL_TASKS_MAX = 100;

/** Whether a step that works on all tasks of the job is likely to end within the time of a local activity. */
export const isShortFor = ({ order }: Job): boolean => order.length <= LOCAL_TASKS_MAX;
