/**
 * The workflow loop for long work that a service does in steps, such as emptying a bucket or exporting a table. Each step is one activity that
 * processes objects (or items) for a few seconds, from the previous step's cursor.
 */
import { ActivityCancellationType, allHandlersFinished, condition, continueAsNew, sleep, workflowInfo } from '@temporalio/workflow';
import type { SteppedState, WorkStep } from '../services/base/stepped-state.ts';
import type { LongWork } from './long-work.ts';

/** Activity options for steps. A cancelled step returns what it has done before it ends, so wait for it. */
export const STEP_OPTIONS = {
  startToCloseTimeout: '1 day',
  heartbeatTimeout: '15 seconds',
  retry: { initialInterval: '1 second', maximumInterval: '30 seconds' },
  cancellationType: ActivityCancellationType.WAIT_CANCELLATION_COMPLETED,
} as const;

/** The first steps are short, so that progress is visible soon. */
const FIRST_STEPS = 5;
const [FIRST_MS, STEP_MS] = [2_000, 15_000];
/** First and longest backoff after a step that reports an `obstacle`, a reason why the work has to wait. It doubles with each obstacle in a row. */
const [WAIT_MS, WAIT_MS_MAX] = [2_000, 30_000];

export interface StepSource {
  /** What each step does, for the Temporal Web UI. */
  summary: string;
  /** Whether an earlier run has begun the work. */
  isContinued: boolean;
  step(summary: string, request: { stepMs: number; cursor?: string; objectsPerSecond?: number }): Promise<WorkStep>;
  /** The workflow's input for continue-as-new, when the history has grown long. */
  nextDocument(): object;
}

/** Runs steps until the work is done. `work` handles pauses and shows progress (`record`). */
export async function runSteps(work: LongWork<SteppedState['phase']>, state: SteppedState, steps: StepSource): Promise<void> {
  let waitMs = WAIT_MS;
  for (let count = 1; ; count++) {
    await work.waitWhilePaused();
    const { cursor, rate } = state;
    const request = {
      stepMs: count <= FIRST_STEPS && !steps.isContinued ? FIRST_MS : STEP_MS,
      ...(cursor === undefined ? {} : { cursor }),
      ...(rate === undefined ? {} : { objectsPerSecond: rate }),
    };
    const step = await work.step(
      () => steps.step(`${steps.summary}, step ${count}`, request),
      (result) => state.recordStep(result),
    );
    if (step?.done) return work.end('done', step.message);
    work.record();
    if (step?.obstacle === undefined) waitMs = WAIT_MS;
    else {
      await sleep(waitMs, { summary: 'wait before trying again' });
      waitMs = Math.min(2 * waitMs, WAIT_MS_MAX);
    }
    if (!workflowInfo().continueAsNewSuggested) continue;
    await condition(allHandlersFinished);
    await continueAsNew(steps.nextDocument());
  }
}
