/**
 * Runs a job's *short steps*, the activities that usually take a few milliseconds, as local activities: in the workflow's worker, without the
 * Temporal server. A small job consists mostly of such steps, so this saves most of its history. If a step takes long or has to be retried, it runs
 * as a normal activity, which adds no events while it waits. Three rules follow:
 * - A short step must be idempotent, and its effects must never need undoing. Its result is recorded when its workflow task completes. If a signal or
 *   cancellation arrives before that, and the workflow ends in this task, Temporal rejects the task, and the step runs again.
 * - The short steps of one workflow are serialized. Concurrent local activities can end in any order, but on replay they end in the
 *   order in which they started, so the containers and results of one task could go to another.
 * - While a local activity runs, start no timer that its completion would cancel. On replay the activity can complete earlier, and the timer is then
 *   never started, although the history has it.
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
import { type Job, pullsImages } from '../../services/fuxi/core/document/job.ts';
import { hasConnectionFields } from '../../services/fuxi/core/document/task-connections.ts';
import { needsCurrentWorker } from '../../services/fuxi/core/plan/task-settings.ts';
import { has } from './version.ts';

type Steps = ActivityInterfaceFor<
  Pick<
    Activities,
    | 'planJob'
    | 'planTableJob'
    | 'planConnectedJob'
    | 'planImageJob'
    | 'indexOutputs'
    | 'compareLoads'
    | 'readFacts'
    | 'publishJob'
    | 'cleanupJob'
    | 'exchange'
    | 'requestContainers'
    | 'returnContainers'
    | 'readSchedule'
    | 'hasStarted'
  >
>;

/** The end of the workflow's last local activity. Each workflow has its own instance of this module. */
let lastStep: Promise<unknown> = Promise.resolve();

function inTurn<T>(step: () => Promise<T>): Promise<T> {
  const result = lastStep.then(step);
  lastStep = result.catch(() => {});
  return result;
}

/** Proxy for local activities, typed like normal ones. The only option that a single call may pass is its summary. */
const local = proxyLocalActivities({ startToCloseTimeout: '3 seconds', retry: { maximumAttempts: 1 } }) as unknown as Steps;

/** Runs a step as a local activity. After a timeout or retryable failure, calls `onFallback` and runs it as a normal activity with `options`. */
export async function runStep<T>(
  options: ActivityOptions,
  step: (steps: Steps) => Promise<T>,
  { isLocal = true, takesTurn = has('steps-take-turns'), onFallback = (): unknown => undefined } = {},
): Promise<T> {
  if (isLocal) {
    try {
      return await (takesTurn ? inTurn(() => step(local)) : step(local));
    } catch (error) {
      // When a history is replayed, a timeout is not wrapped in an ActivityFailure.
      const cause = error instanceof ActivityFailure ? error.cause : error;
      const isRetryable = cause instanceof TimeoutFailure || (cause instanceof ApplicationFailure && !cause.nonRetryable);
      if (!isRetryable) throw error;
    }
  }
  onFallback();
  return step(proxyActivities<Activities>(options));
}

/** The Web UI's timeline shows only the name of a local activity, and not its summary. */
export const exchangeOf = (steps: Steps, { want, holding }: { want: number; holding: readonly unknown[] }): Steps['exchange'] =>
  steps !== local || !has('one-marker') ? steps.exchange : want > holding.length ? steps.requestContainers : steps.returnContainers;

/** These are all `planJob`, under names that older workers lack. A local activity can't reach those. */
export const plannerOf = (steps: Steps, job: Job): Steps['planJob'] =>
  pullsImages(job)
    ? steps.planImageJob
    : steps !== local && (hasConnectionFields(job) || job.trial || job.promotes)
      ? steps.planConnectedJob
      : !needsCurrentWorker(job) || (steps === local && has('job-version-7'))
        ? steps.planJob
        : steps.planTableJob;
