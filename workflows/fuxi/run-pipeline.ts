/** Runs a job that has a `pipeline` instead of tasks: the user's workflow is its child, on the user's task queue. */

import { WorkflowExecutionAlreadyStartedError } from '@temporalio/common';
import {
  ApplicationFailure,
  CancellationScope,
  type ChildWorkflowHandle,
  condition,
  defineSignal,
  defineUpdate,
  setHandler,
  sleep,
  startChild,
  type Workflow,
  workflowInfo,
} from '@temporalio/workflow';
import { CHECKS_STEPS_MEMO, KEEPS_ROWS_MEMO } from '../../services/fuxi/backfill-contract.ts';
import type { JsonValue } from '../../services/fuxi/contract.ts';
import type { JobRun } from '../../services/fuxi/core/job-master/job-run.ts';
import {
  describeSteps,
  PIPELINE_MEMO,
  PIPELINE_RUN_MEMO,
  pipelineWorkflowId,
  STEPS_SIGNAL,
  type StepsReport,
} from '../../services/fuxi/core/job-master/pipelines.ts';
import type { JobResult } from '../../services/fuxi/progress-contract.ts';
import { pageUrlOf } from '../page-links.ts';
import { pauseUpdate, setPriorityUpdate } from './messages.ts';
import { deadline } from './run-tasks.ts';

/** A cancelled workflow has this long to clean up. Its worker may be gone for good, so it is terminated then. */
const CANCEL_MS_MAX = 30_000;
const REPORTS_SHOWN_MAX = 100;

/** These controls would not reach the pipeline's jobs. */
export function refuseTaskControls(): void {
  const refuse = (): never => {
    throw ApplicationFailure.nonRetryable('a pipeline has no tasks of its own; control one of its jobs, or cancel it', 'InvalidJob');
  };
  for (const { name } of [pauseUpdate, setPriorityUpdate]) setHandler(defineUpdate(name), refuse, { validator: refuse });
}

/** @returns what the workflow has returned, as values of the job's result */
export async function runPipeline(run: JobRun): Promise<Pick<JobResult, 'values'>> {
  setHandler(defineSignal<[StepsReport]>(STEPS_SIGNAL), (report) => {
    run.state.endNotes = [...run.state.endNotes, describeSteps(report)].slice(-REPORTS_SHOWN_MAX);
    run.state.stepWarnings.add(report);
  });
  const scope = new CancellationScope();
  let hasEnded = false;
  const execute = async (): Promise<JsonValue | undefined> => {
    try {
      return await (await startInTurn(run)).result();
    } finally {
      hasEnded = true;
    }
  };
  try {
    const value = await scope.run(() => Promise.race([execute(), scope.cancelRequested, ...deadline(run)]));
    return value === undefined ? {} : { values: { [run.job.pipeline!.workflow]: [{ value }] } };
  } finally {
    scope.cancel();
    if (!hasEnded)
      await CancellationScope.nonCancellable(() => condition(() => hasEnded, CANCEL_MS_MAX, { summary: 'wait for the pipeline to stop' }));
  }
}

/** Starts the workflow once no other run for the same period and parameters is open. */
async function startInTurn(run: JobRun): Promise<ChildWorkflowHandle<Workflow>> {
  const { workflow, taskQueue } = run.job.pipeline!;
  const { identity, stepFields } = run.origin;
  const { name, user, quotaGroup, date, parameters } = identity;
  const fields = { name, user, quotaGroup, date, parameters, ...stepFields };
  const workflowId = pipelineWorkflowId(identity);
  const args = [{ date: date.slice(0, 10), time: date.slice(11), parameters }];
  const guards = Object.entries(workflowInfo().memo ?? {}).filter(([key]) => key === KEEPS_ROWS_MEMO || key === CHECKS_STEPS_MEMO);
  const stepMemo = { ...Object.fromEntries(guards), [PIPELINE_RUN_MEMO]: workflowInfo().runId };
  const memo = { [PIPELINE_MEMO]: { runId: workflowInfo().runId, fields, stepMemo } };
  const page = pageUrlOf('job', { id: workflowInfo().workflowId, run: workflowInfo().runId });
  const shown = { staticSummary: `the steps of ${name}`, staticDetails: page && `[Steps and their logs](${page})` };
  const { startNotes } = run.state;
  const showNote = (note: string): void => {
    run.state.startNotes = [...startNotes, note];
  };
  // Each wait is a twentieth longer, so that waiting for months still fits the history.
  for (let waitMs = 1_000; ; waitMs *= 1.05) {
    try {
      const child = await startChild(workflow, { workflowId, taskQueue, args, memo, ...shown });
      showNote(`its workflow is ${workflowId}, on the task queue ${taskQueue}`);
      return child;
    } catch (error) {
      if (!(error instanceof WorkflowExecutionAlreadyStartedError)) throw error;
    }
    showNote(`it waits for another run, whose workflow is ${workflowId}; see: feitian job list`);
    await sleep(Math.round(waitMs), { summary: `wait for ${workflowId}` });
  }
}
