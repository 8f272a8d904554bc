/** The clean-up of a job, and its record. */

import { CancellationScope, ParentClosePolicy, workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { KEEPS_ROWS_MEMO } from '../../services/fuxi/backfill-contract.ts';
import { sharedCopyDestinations } from '../../services/fuxi/core/document/copy-task.ts';
import { ancestorsOf } from '../../services/fuxi/core/document/task-graph.ts';
import type { JobFailure } from '../../services/fuxi/core/job-master/job-failure.ts';
import type { JobEnd } from '../../services/fuxi/core/job-master/job-master.ts';
import type { JobRun, PlannedRun } from '../../services/fuxi/core/job-master/job-run.ts';
import { checkCountsOf, recordedWarnings } from '../../services/fuxi/core/job-master/run-facts.ts';
import { usageOf } from '../../services/fuxi/core/job-master/usage.ts';
import type { FinishedTasks } from '../../services/fuxi/core/plan/planned-job.ts';
import { asTrial } from '../../services/fuxi/core/schedule/run-identity.ts';
import { runWrites } from '../../services/fuxi/core/schedule/run-writes.ts';
import { causeKeyOf } from '../../services/fuxi/core/task-master/failure-cause.ts';
import type { JobRecord, RunFacts } from '../../services/shennong/jobs-contract.ts';
import { JOB_ACTIVITY_OPTIONS } from './job-activities.ts';
import { completeTasks, noteNotKept, outputsToKeep, withKeptFiles } from './job-kept.ts';
import { endedStep } from './job-lineage.ts';
import { jobRecordOf, startReport } from './job-times.ts';
import { countMetric } from './metrics.ts';
import { isShortFor, runStep } from './short-steps.ts';
import type { TaskMasters } from './task-masters.ts';

type MemoryRecord = Parameters<Activities['cleanupJob']>[0]['memory'];

/**
 * Records the outcome and deletes the job's private files, also those at destinations outside Pangu (`copies`). A job that is about to restart itself
 * does not count as failed. If the activity cannot deliver the job's record to Shennong, a separate workflow keeps retrying.
 */
export function cleanUp(run: JobRun, masters: TaskMasters, end: JobEnd): Promise<void> {
  return CancellationScope.nonCancellable(async () => {
    if (end.kind !== 'restart' && !run.state.isTrial) countMetric('jobs', 1, { outcome: end.kind });
    if (end.kind !== 'done') masters.releaseContainers();
    const isHeld = run.state.isTrial && end.kind === 'done';
    // A run that restarts after a conflict is continued like a failed one.
    const mayBeRetried = end.kind === 'failed' || (end.kind === 'restart' && end.failure.mayRestart === true);
    const keepsOutputs = end.kind !== 'restart' || mayBeRetried;
    const keep = run.isPlanned() && keepsOutputs ? await outputsToKeep(run) : {};
    const copies = sharedCopyDestinations(run.job);
    const record = end.kind === 'restart' ? undefined : recordOf(run, end);
    const request = {
      runId: run.runId,
      ...(copies.length > 0 && { copies }),
      ...keep,
      ...(run.isPlanned() && { ...completeTasks(run), ...grownMemory(run) }),
      ...(isHeld && { isHeld: true as const }),
      ...(mayBeRetried && { failed: true as const, ...(run.isPlanned() && finishedTasks(run)), shared: run.sharedFiles }),
      ...(record && { record, ...endedStep(run, end.kind === 'done' ? undefined : end.failure) }),
    };
    const summary = isHeld
      ? 'record the trial'
      : `remove the job's private files${mayBeRetried ? ', except for those of finished tasks' : ''}`;
    const cleaned = await runStep(JOB_ACTIVITY_OPTIONS, (steps) => steps.cleanupJob.executeWithOptions({ summary }, [request]), {
      isLocal: isShortFor(run.job),
    });
    if (cleaned?.notKept !== undefined) noteNotKept(run, cleaned.notKept);
    await Promise.all(masters.pendingReleases);
    if (!record) return;
    if (cleaned?.isUnrecorded) await startReport(record, ParentClosePolicy.ABANDON);
    // The history ends with the answer to the query `overview`, which a worker could otherwise give only after a replay.
    await runStep(JOB_ACTIVITY_OPTIONS, (steps) => steps.packOverview(run.state.overview()));
  });
}

function recordOf(run: JobRun, end: Exclude<JobEnd, { kind: 'restart' }>): JobRecord {
  const { job, state, origin } = run;
  const progress = state.progress();
  const takenOver = Object.keys((run.isPlanned() && run.planned.finished?.done) || {});
  return jobRecordOf(state.isTrial && !job.trial ? asTrial(origin.identity) : origin.identity, {
    outcome: end.kind,
    atMs: Date.now(),
    reason: progress.failure ?? '',
    usage: usageOf(job, state.plan, progress, takenOver, (task) => state.busy.msOf(task, Date.now())),
    facts:
      end.kind === 'done' ? { ...factsOf(run), warnings: recordedWarnings(progress.warnings ?? []) } : failureFactsOf(run, end.failure),
    ...(end.kind === 'done' && runWrites(origin, run.linkedJob, Date.now())),
  });
}

function factsOf({ job, linkedJob, origin, state }: JobRun): RunFacts {
  const pipeline = job.pipeline && { ...job.pipeline, programs: origin.stepFields.programs as string | undefined };
  const checks = checkCountsOf(linkedJob, (task) => state.problemsOf(task), state.schemaTables.progress().built);
  return { pipeline, checks, waitedMs: state.waitTime.totalMs(Date.now()) };
}

function failureFactsOf(run: JobRun, { type, message, facts, isCancellation }: JobFailure): RunFacts {
  const { job, linkedJob, state } = run;
  return {
    ...factsOf(run),
    mayHavePublished: state.isPublished,
    doubt: workflowInfo().memo?.[KEEPS_ROWS_MEMO] as string | undefined,
    causeKey: isCancellation ? undefined : causeKeyOf({ type, message, cause: facts?.cause }, { name: job.name, tasks: linkedJob.order }),
    hasTimedOutWaiting: (job.after && !run.isPlanned() && type === 'TimedOut') || undefined,
  };
}

/** The finished tasks to keep for a retry. Without any, the others may still have saved work. */
export function finishedTasks(run: PlannedRun): { finished?: FinishedTasks } {
  const { digest, tasks: planned } = run.planned;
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

function grownMemory({ job, state, planned, grownMiB }: PlannedRun): { memory?: MemoryRecord } {
  if (state.isTrial || Object.keys(grownMiB).length === 0) return {};
  const { name, renamedFrom, user, quotaGroup } = job;
  return { memory: { name, renamedFrom, user, quotaGroup, needed: { ...planned.neededMemory, ...grownMiB } } };
}
