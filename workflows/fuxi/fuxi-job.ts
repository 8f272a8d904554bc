/**
 * The JobMaster runs one job document, from planning to publication. Each task runs in one or several TaskMasters (task-master-runner.ts), which
 * start as soon as the task's inputs are ready. A small job's TaskMasters are part of this workflow; a large job's are child workflows (`fuxiTask`),
 * because Temporal limits the size of a history. When all tasks are done, their output is published in Pangu in one commit, and is not visible
 * before. Private files are deleted however the job ends, except for the output of a failed job's finished tasks, which a retry reuses.
 */

import { CancellationScope, continueAsNew, isCancellation, patched, upsertSearchAttributes, workflowInfo } from '@temporalio/workflow';
import type { JobResult } from '../../services/fuxi/contract.ts';
import { parseJob } from '../../services/fuxi/core/document/document.ts';
import type { ParsedJob } from '../../services/fuxi/core/document/job.ts';
import type { JobControls } from '../../services/fuxi/core/job-master/job-state.ts';
import type { PlannedJob } from '../../services/fuxi/core/plan/planned-job.ts';
import { needsCurrentWorker } from '../../services/fuxi/core/plan/task-settings.ts';
import { maySkip } from '../../services/fuxi/core/reuse/skipping.ts';
import { invalidDocument } from '../invalid-document.ts';
import { hasTasksFor, runAfterPublishing, runOnFailure } from './final-tasks.ts';
import { conflictedRunOf, isConflict, recordConflict } from './job-conflict.ts';
import { cleanUp, correctedDocument, jobFailureOf } from './job-end.ts';
import { setJobHandlers } from './job-handlers.ts';
import { documentAfterKeptOutputLoss, indexOutputs } from './job-kept.ts';
import { publish } from './job-publish.ts';
import { JobRun, PLAN_OPTIONS } from './job-run.ts';
import { resolveJobStart } from './job-start.ts';
import { waitForPrerequisites, watchDeadline } from './job-times.ts';
import { beginCountingJob, countMetric } from './metrics.ts';
import { hasPatch, recordPatches, usesQuickSteps } from './patches.ts';
import { refuseTaskControls, runPipeline } from './run-pipeline.ts';
import { runTasks } from './run-tasks.ts';
import { SEARCH_ATTRIBUTE_KEYS } from './search-attributes.ts';
import { runStep, StepQueue } from './short-steps.ts';
import { TaskMasters } from './task-masters.ts';

/** @param given the job document @param controls pause and priority settings, carried over when the job restarts itself (continue-as-new) */
export async function fuxiJob(given: unknown, controls?: JobControls): Promise<JobResult> {
  recordPatches();
  beginCountingJob();
  const { document, problems, notes, duplicateOf } = await resolveJobStart(given, { isRestart: controls !== undefined });
  const parsed: ParsedJob = problems.length > 0 ? { ok: false, problems } : readDocument(document);
  if (!parsed.ok) {
    upsertSearchAttributes([{ key: SEARCH_ATTRIBUTE_KEYS.phase, value: 'failed' }]);
    countMetric('jobs', 1, { outcome: 'failed' });
    throw invalidDocument('InvalidJob', parsed.problems);
  }
  const run = new JobRun(parsed.job, document);
  run.state.startNotes = run.job.partOf === undefined ? notes : [];
  if (controls?.pausedTasks) run.state.restoreControls(controls);
  const masters = new TaskMasters(run);
  setJobHandlers(run, masters);
  if (run.job.pipeline) refuseTaskControls();
  if (duplicateOf === undefined) return runJob(run, masters);
  // When the clocks go back, a local time occurs twice. `duplicateOf` is the other run for it, so end without work or a record in Shennong.
  run.state.startNotes = [`the clocks have gone back, and ${duplicateOf} is the run for this time, so this run does nothing`];
  run.enter('done');
  return { outputs: [], tasks: {} };
}

/** If the parser throws, the document is invalid. Without this, Temporal would retry the workflow task forever. */
function readDocument(document: unknown): ParsedJob {
  try {
    return parseJob(document);
  } catch (error) {
    return { ok: false, problems: [{ path: '', message: `can't be read: ${error instanceof Error ? error.message : String(error)}` }] };
  }
}

/** Runs the job, and cleans up however it ends. */
async function runJob(run: JobRun, masters: TaskMasters): Promise<JobResult> {
  // Nobody can see the phase `planning` if the plan is made within this workflow task.
  run.enter('planning', { updatesSearchAttribute: !usesQuickSteps() || run.job.due !== undefined });
  // Each optimisation is off when a history from before its patch replays. A patch marker adds two events to the history, so among the first four
  // flags a newer patch implies the older ones below it, which are then not recorded.
  run.omitsPublishingPhase = hasPatch('fewer-reports');
  run.stepQueue = run.omitsPublishingPhase || patched('steps-take-turns') ? new StepQueue() : undefined;
  run.defersTimers = run.stepQueue !== undefined || patched('tasks-in-job');
  run.usesLocalActivities = run.defersTimers || patched('short-steps');
  run.maySkipTasks = maySkip(run.job) && hasPatch('skips-unchanged');
  let failure: unknown;
  let restartDocument: unknown;
  try {
    return await runPhases(run, masters);
  } catch (thrown) {
    const error = (failure = recordConflict(run, thrown));
    restartDocument = isConflict(error) ? run.document : (documentAfterKeptOutputLoss(run, error) ?? correctedDocument(run, error));
    if (restartDocument === undefined) {
      if (hasTasksFor(run, 'failed') && !isCancellation(error)) await runOnFailure(run, masters, error);
      throw jobFailureOf(run, error);
    }
  } finally {
    await CancellationScope.nonCancellable(() => cleanUp(run, masters, failure, { willRestart: restartDocument !== undefined }));
  }
  return await continueAsNew<typeof fuxiJob>(restartDocument, run.state.saveControls());
}

async function runPhases(run: JobRun, masters: TaskMasters): Promise<JobResult> {
  if (run.job.due) await watchDeadline(run.job, run.document);
  if (run.job.after) {
    run.enter('waiting');
    run.state.recordDependencies(await waitForPrerequisites(run.job), Date.now());
    run.timeoutStartMs = Date.now();
    run.enter('planning');
  }
  const planned = await planForThisRun(run);
  run.usePlan(planned);
  const retryOf = conflictedRunOf(run) ?? run.job.retryOf;
  if (retryOf !== undefined) run.state.recordRetryOf(retryOf, planned.finished?.done ?? {}, Date.now());
  run.repairs = planned.finished?.repairs ?? 0;
  run.enter('running');
  let returned: Pick<JobResult, 'values'> = {};
  if (run.job.pipeline) returned = await runPipeline(run);
  else await runTasks(run, masters);

  // A small job publishes within milliseconds, so skip the search attribute update, which costs Temporal one more write.
  run.enter('publishing', { updatesSearchAttribute: !(run.omitsPublishingPhase && run.hasInlineTaskMasters) });
  if (!planned.finished?.isPublished) await indexOutputs(run);
  const hasOutputs = run.state.publications().length + run.state.loads().length > 0;
  if (hasOutputs && !planned.finished?.isPublished) await publish(run);
  run.state.markPublished(Date.now());
  if (hasTasksFor(run, 'published')) await runAfterPublishing(run, masters);
  run.state.markDone(Date.now());
  run.enter('done');
  return { ...run.state.result(), ...returned };
}

/** Plans the job. If a user has reset the workflow in Temporal, its history has the plans of one or more earlier runs, so it plans again. */
async function planForThisRun(run: JobRun): Promise<PlannedJob> {
  const { runId } = workflowInfo();
  for (let resets = 0; ; resets++) {
    const planned = await plan(run);
    run.plannedAtEvent = workflowInfo().historyLength + 1;
    run.inheritsPlan = planned.runId !== undefined && planned.runId !== runId;
    // Use the id of the run that made the plan, so that a further reset replays the same child workflow ids.
    if (resets > 0) run.childSuffix = `.${(planned.runId ?? runId).slice(-8)}`;
    if (!run.inheritsPlan || !patched(resets === 0 ? 'plan-again-after-reset' : `plan-again-after-reset-${resets + 1}`)) return planned;
  }
}

function plan(run: JobRun): Promise<PlannedJob> {
  const skips = run.maySkipTasks && { skips: run.state.skipsNothing ? ('nothing' as const) : ('unchanged' as const) };
  const input = {
    runId: workflowInfo().runId,
    job: run.parsedJob,
    ...skips,
    continues: conflictedRunOf(run),
    definitions: run.state.definitions,
  };
  const summary = `plan ${run.job.name}: inputs, splits, destinations`;
  const activity = needsCurrentWorker(run.parsedJob) ? 'planTableJob' : 'planJob';
  return runStep(PLAN_OPTIONS, (steps) => steps[activity].executeWithOptions({ summary }, [input]), {
    isLocal: run.usesLocalActivities,
    stepQueue: run.stepQueue,
    onFallback: () => usesQuickSteps() && run.enter('planning'),
  });
}
