/** What a run of `fuxiJob` tells lineage. */

import { workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import type { JobFailure } from '../../services/fuxi/core/job-master/job-failure.ts';
import type { JobRun } from '../../services/fuxi/core/job-master/job-run.ts';
import { PIPELINE_RUN_MEMO } from '../../services/fuxi/core/job-master/pipelines.ts';
import { taskOrigins } from '../../services/fuxi/core/job-master/task-origins.ts';
import type { StepPosition } from '../../services/lineage/publish-contract.ts';

type EndedStep = NonNullable<Parameters<Activities['cleanupJob']>[0]['step']>;

export function lineageOf(run: JobRun): EndedStep['lineage'] {
  const { origin, linkedJob, state, sharedFiles } = run;
  const { workflowId, runId, parent, runStartTime } = workflowInfo();
  const { name, partOf, quotaGroup, valuesFrom } = linkedJob;
  const { date, period, isDated, parameters } = origin.identity;
  const step = partOf !== undefined && parent && { parentRunId: parent.runId };
  return {
    run: { job: partOf ?? name, quotaGroup, workflowId, runId, ...step, date, period, isDated, parameters },
    startedAtMs: runStartTime.getTime(),
    tasks: taskOrigins(linkedJob, { planned: run.isPlanned() ? run.planned.tasks : {}, done: state.finishedTasks() }, origin.descriptions),
    shared: sharedFiles,
    ...(Array.isArray(valuesFrom) && { valuesFrom }),
  };
}

/** Undefined unless the job is a step of a pipeline. */
export function stepPositionOf({ job }: JobRun): StepPosition | undefined {
  const { parent, memo } = workflowInfo();
  const pipelineRunId = memo?.[PIPELINE_RUN_MEMO];
  if (job.partOf === undefined || !parent || typeof pipelineRunId !== 'string') return undefined;
  return { pipelineRunId, parentRunId: parent.runId };
}

/** For the clean-up of a pipeline's step that has published nothing: its reads, which matter to the later steps. */
export function endedStep(run: JobRun, failure: JobFailure | undefined): { step?: EndedStep } {
  const { linkedJob, state } = run;
  if (linkedJob.partOf === undefined || !workflowInfo().parent) return {};
  const lineage = lineageOf(run);
  if (failure === undefined) return state.publications().length + state.loads().length > 0 ? {} : { step: { lineage } };
  const failedWith = failure.type;
  // The reads of a step that has lost a conflict are outdated, and would fail the pipeline's next try too.
  if (failedWith === 'Conflict') return { step: { lineage: { ...lineage, tasks: {} }, failedWith } };
  const isPlanned = linkedJob.order.every((name) => Object.hasOwn(lineage.tasks, name));
  return { step: { lineage, failedWith, ...(!isPlanned && { job: run.signed }) } };
}
