/** How the workflow `fuxiJob` ends: its failure, and the clean-up. */

import { ApplicationFailure, ChildWorkflowFailure, isCancellation, ParentClosePolicy, workflowInfo } from '@temporalio/workflow';
import { KEEPS_ROWS_MEMO } from '../../services/fuxi/backfill-contract.ts';
import { sharedCopyDestinations } from '../../services/fuxi/core/document/copy-task.ts';
import { ancestorsOf } from '../../services/fuxi/core/document/task-graph.ts';
import { checkCountsOf, recordedWarnings } from '../../services/fuxi/core/job-master/run-facts.ts';
import { usageOf } from '../../services/fuxi/core/job-master/usage.ts';
import type { FinishedTasks } from '../../services/fuxi/core/plan/planned-job.ts';
import { asTrial } from '../../services/fuxi/core/schedule/run-identity.ts';
import { runWrites } from '../../services/fuxi/core/schedule/run-writes.ts';
import { causeKeyOf } from '../../services/fuxi/core/task-master/failure-cause.ts';
import type { RunFacts } from '../../services/shennong/jobs-contract.ts';
import { rootCauseOf, rootFailureOf } from '../root-cause.ts';
import { completeTasks, noteNotKept, outputsToKeep, withKeptFiles } from './job-kept.ts';
import { endedStep } from './job-lineage.ts';
import { isConflict } from './job-restart.ts';
import { JOB_ACTIVITY_OPTIONS, type JobRun } from './job-run.ts';
import { jobRecordOf, startReport } from './job-times.ts';
import { countMetric } from './metrics.ts';
import { isShortFor, runStep } from './short-steps.ts';
import { failedTaskOf } from './task-master-runner.ts';
import type { TaskMasters } from './task-masters.ts';

/** The failure with which the job ends. It shows the root cause, which tells a person what to do, and keeps the chain of causes. */
export function jobFailureOf(run: JobRun, error: unknown): unknown {
  const reset = `this run was reset in Temporal to a point after its planning, but the private files of the previous run are deleted; reset it to event ${run.plannedAtEvent} instead. The failure was: `;
  const cause = error instanceof ChildWorkflowFailure ? error : undefined;
  return rootFailureOf(error, {
    defaultType: 'JobFailed',
    prefix: run.state.isPublished
      ? `the outputs are published, but then ${failedTaskOf(error)?.task?.endsWith('.export') ? 'an export' : 'a task'} failed: `
      : run.inheritsPlan
        ? reset
        : '',
    cause,
  });
}

/**
 * Records the outcome and deletes the job's private files, also those at destinations outside Pangu (`copies`). A job that is about to restart itself
 * does not count as failed. If the activity cannot deliver the job's record to Shennong, a separate workflow keeps retrying.
 */
export async function cleanUp(
  run: JobRun,
  masters: TaskMasters,
  failure: unknown,
  { willRestart }: { willRestart: boolean },
): Promise<void> {
  const outcome = failure === undefined ? 'done' : isCancellation(failure) ? 'cancelled' : 'failed';
  const { isTrial } = run.state;
  if (!willRestart && !isTrial) countMetric('jobs', 1, { outcome });
  if (failure !== undefined) {
    run.state.failedTask ??= failedTaskOf(failure)?.task;
    run.state.markFailed(isCancellation(failure) ? undefined : rootCauseOf(failure).message, Date.now());
    if (!willRestart) run.enter(outcome);
    masters.releaseContainers();
  }
  const { runId } = workflowInfo();
  const failed = outcome === 'failed' && (!willRestart || isConflict(failure));
  const keep = willRestart && !failed ? {} : await outputsToKeep(run);
  const keptForRetry = failed ? { failed, ...finishedTasks(run), shared: run.sharedFiles } : {};
  const copies = sharedCopyDestinations(run.job);
  const progress = run.state.progress();
  const usage = usageOf(run.job, run.state.plan, progress, Object.keys(run.planned?.finished?.done ?? {}), (task) =>
    run.state.busy.msOf(task, Date.now()),
  );
  const record = jobRecordOf(isTrial && !run.job.trial ? asTrial(run.origin.identity) : run.origin.identity, {
    outcome,
    atMs: Date.now(),
    reason: progress.failure ?? '',
    usage,
    facts: factsOf(run, failure, progress.warnings),
    ...(outcome === 'done' && runWrites(run.origin, run.linkedJob, Date.now())),
  });
  const input = {
    runId,
    ...(copies.length > 0 ? { copies } : {}),
    ...keep,
    ...completeTasks(run),
    ...(isTrial ? outcome === 'done' && { isHeld: true as const } : grownMemory(run)),
    ...keptForRetry,
    ...(willRestart ? {} : { record, ...endedStep(run, failure) }),
  };
  const summary =
    isTrial && outcome === 'done'
      ? 'record the trial'
      : `remove the job's private files${failed ? ', except for those of finished tasks' : ''}`;
  const cleaned = await runStep(JOB_ACTIVITY_OPTIONS, (steps) => steps.cleanupJob.executeWithOptions({ summary }, [input]), {
    isLocal: isShortFor(run.job),
  });
  if (cleaned?.notKept !== undefined) noteNotKept(run, cleaned.notKept);
  await Promise.all(masters.pendingReleases);
  if (cleaned?.isUnrecorded) await startReport(record, ParentClosePolicy.ABANDON);
  if (!willRestart) await recordOverview(run);
}

function factsOf(run: JobRun, failure: unknown, warnings: readonly string[] = []): RunFacts {
  const { job, origin, state } = run;
  const pipeline = job.pipeline && { ...job.pipeline, programs: origin.stepFields.programs as string | undefined };
  const checks = checkCountsOf(run.linkedJob, (task) => state.problemsOf(task), state.schemaTables.progress().built);
  const common = { pipeline, checks, waitedMs: state.waitTime.totalMs(Date.now()) };
  if (failure === undefined) return { ...common, warnings: recordedWarnings(warnings) };
  return {
    ...common,
    mayHavePublished: state.isPublished,
    doubt: workflowInfo().memo?.[KEEPS_ROWS_MEMO] as string | undefined,
    causeKey: isCancellation(failure) ? undefined : causeKeyOfRun(run, failure),
    hasTimedOutWaiting: (job.after && !run.planned && failure instanceof ApplicationFailure && failure.type === 'TimedOut') || undefined,
  };
}

function causeKeyOfRun({ job, linkedJob }: JobRun, failure: unknown): string {
  const root = rootCauseOf(failure);
  const type = (root instanceof ApplicationFailure && root.type) || root.name;
  const cause = failedTaskOf(failure)?.facts?.cause;
  return causeKeyOf({ type, message: root.message, cause }, { name: job.name, tasks: linkedJob.order });
}

/** Ends the history with the answer to the query `overview`, which a worker could otherwise give only after a replay. */
export async function recordOverview({ state }: JobRun): Promise<void> {
  await runStep(JOB_ACTIVITY_OPTIONS, (steps) => steps.packOverview(state.overview()));
}

/** The finished tasks to keep for a retry. Without any, the others may still have saved work. */
export function finishedTasks(run: JobRun): { finished?: FinishedTasks } {
  const { digest, tasks: planned = {} } = run.planned ?? {};
  const isStale = (name: string): boolean =>
    run.staleTasks.some((stale) => stale === name || ancestorsOf(run.linkedJob.tasks, name).has(stale));
  const done = Object.fromEntries(Object.entries(run.state.finishedTasks()).filter(([name]) => !isStale(name)));
  if (digest === undefined) return {};
  return {
    finished: {
      runId: workflowInfo().runId,
      digest,
      planned: withKeptFiles(run, planned),
      done,
      repairs: run.repairs,
      warnings: run.state.publicationWarnings(),
      ...(run.state.isPublished ? { isPublished: true, publication: run.publication } : {}),
    },
  };
}

const grownMemory = ({ job: { name, renamedFrom, user, quotaGroup }, planned, grownMiB }: JobRun) =>
  Object.keys(grownMiB).length > 0 && {
    memory: { name, renamedFrom, user, quotaGroup, needed: { ...planned!.neededMemory, ...grownMiB } },
  };
