/** Keeps the outputs of a job's finished tasks, however the job ends, so that later runs can skip them (core/reuse/kept-outputs.ts). */

import { workflowInfo } from '@temporalio/workflow';
import { asWarnings, joinNotes } from '../../services/base/notes.ts';
import { outputsOf } from '../../services/fuxi/contract.ts';
import { type OneDestination, publishedOutput, tablePositionOf } from '../../services/fuxi/core/document/job.ts';
import { type JobRun, type PlannedRun, storedOutputOf } from '../../services/fuxi/core/job-master/job-run.ts';
import type { FinishedTasks, PlannedTask } from '../../services/fuxi/core/plan/planned-job.ts';
import { type IndexedOutputs, type IndexRequest, stagedChangesOf, type TaskToKeep } from '../../services/fuxi/core/reuse/kept-outputs.ts';
import { hasShuffle } from '../../services/fuxi/core/reuse/skipping.ts';
import { PLAN_OPTIONS } from './job-activities.ts';
import { taskKindOf } from './kinds/index.ts';
import { isShortFor, runStep } from './short-steps.ts';

/** Records the finished tasks' files in the job's indexes of kept outputs. Call it before publishing. Failures: StorageFailed, KeptOutputLost. */
export async function indexOutputs(run: PlannedRun, request = outputsToIndex(run)): Promise<void> {
  if (!request) return;
  const summary = 'list the outputs that later runs can reuse';
  recordIndexed(
    run,
    request,
    await runStep(PLAN_OPTIONS, (steps) => steps.indexOutputs.executeWithOptions({ summary }, [request]), {
      isLocal: isShortFor(run.job),
    }),
  );
}

/** After a failure, a task whose table is only staged keeps its earlier entry. */
export function outputsToIndex(run: PlannedRun, { hasFailed = false } = {}): IndexRequest | undefined {
  const finished = run.planned.kept && !run.indexed ? tasksToKeep(run) : [];
  const tasks = finished.filter((task) => !(hasFailed && stagedChangesOf(task)));
  if (tasks.length === 0) return undefined;
  const scope = { ...run.planned.kept!, ...(run.job.trial && { indexes: [] }) };
  return { runId: workflowInfo().runId, scope, tasks, shared: run.sharedFiles };
}

function recordIndexed(run: PlannedRun, request: IndexRequest, indexed: IndexedOutputs): void {
  run.indexed = indexed;
  run.indexRequest = request;
  if (indexed.problem !== undefined) noteNotKept(run, indexed.problem);
}

function tasksToKeep(run: PlannedRun): TaskToKeep[] {
  const { planned, state, linkedJob, smallTables, finishedInstances } = run;
  const outcomes: Record<string, FinishedTasks['done'][string] & Pick<TaskToKeep, 'open'>> = state.finishedTasks();
  for (const task of finishedInstances.tasks)
    outcomes[task] ??= { ...finishedInstances.outcomeOf(task, planned.tasks[task]!), progress: state.taskProgress(task) };
  return Object.entries(outcomes).flatMap(([task, { winners, failed, used, report, progress, open }]) => {
    const { skipping = {}, hasPassed } = planned.tasks[task]!;
    const { key, reuse, calls } = skipping;
    if (!key) return [];
    const outputs = outputsOf<OneDestination>(linkedJob.tasks[task]!.output).map((output) =>
      output.kind === 'shuffle' ? null : output.kind === 'files' ? { [output.isTree ? 'tree' : 'destination']: output.directory } : {},
    );
    const counts = { instances: winners.instances, bytesOut: progress.bytesOut, recordsOut: progress.recordsOut };
    const optional = {
      ...(reuse && { reuse }),
      ...(calls && { calls }),
      ...(open && { open }),
      ...(outputs.length === 1 && { written: smallTables.get(task), hasPassed }),
      ...joinNotes(skipping, asWarnings(report?.warnings)),
      ...(failed && { failed: failed.map(({ instance }) => instance) }),
    };
    const rows = { rowsVersion: run.rowsVersions.get(task), stored: storedOutputOf(run, task) };
    return [{ task, key, winners, outputs, counts, used, ...rows, ...optional }];
  });
}

/** For the clean-up: the tasks whose private directories have files that later runs can use. */
export async function outputsToKeep(run: PlannedRun): Promise<ReturnType<typeof directoriesToKeep>> {
  if (run.job.trial) return keepOf(run, debuggedStages(run));
  // An unpublished job has failed or was cancelled. Ignore an indexing error, so that it does not hide that outcome.
  const hasFailed = !run.state.isPublished && !run.planned.finished?.isPublished;
  const request = hasFailed && outputsToIndex(run, { hasFailed });
  if (request) await indexOutputs(run, request).catch(() => {});
  return directoriesToKeep(run);
}

export const directoriesToKeep = (run: PlannedRun): ReturnType<typeof keepOf> => keepOf(run, [...tasksToMove(run), ...debuggedStages(run)]);

const keepOf = ({ planned }: PlannedRun, tasks: string[]): { keep?: { directory: string; tasks: string[] } } =>
  tasks.length > 0 ? { keep: { directory: planned.kept!.directory, tasks } } : {};

const debuggedStages = (run: PlannedRun): string[] =>
  Object.values(run.linkedJob.tasks).flatMap((task) => taskKindOf(task).debuggedStages?.(run, task) ?? []);

/**
 * The tasks whose private directories move to the kept directory. After publishing, only tasks with a table or attachments still have files to keep. After a
 * failure, tasks with a shuffle stay in place for the retry.
 */
function tasksToMove({ indexed, indexRequest, linkedJob, planned, state }: PlannedRun): string[] {
  const inSqlTables = new Set(indexRequest?.tasks.filter(isInSqlTable).map(({ task }) => task));
  return Object.keys(indexed?.files ?? {}).filter((name) => {
    const task = linkedJob.tasks[name]!;
    const { hasPassed, skipping } = planned.tasks[name]!;
    if (hasPassed || stagedChangesOf(skipping)) return false;
    if (!state.isPublished && !linkedJob.trial) return !hasShuffle(task);
    const hasOwnTable = tablePositionOf(task) >= 0 && !inSqlTables.has(name);
    return hasOwnTable || task.batchFiles || taskKindOf(task).keepsDirectory || publishedOutput(task)?.isTree;
  });
}

/** Instances that are skipped one by one need their own files. */
const isInSqlTable = ({ outputs, stored, key }: TaskToKeep): boolean =>
  outputs.some((output) => output?.after) || (stored !== undefined && outputs.length === 1 && key.instances === undefined);

/** Marks the moved tasks as reused in a failed run's plans, so that its retry finds their files in the kept directory. */
export function withKeptFiles(run: PlannedRun, planned: Record<string, PlannedTask>): Record<string, PlannedTask> {
  const { workflowId, runId } = workflowInfo();
  const toMove = new Set(tasksToMove(run));
  const moved = tasksToKeep(run).filter(({ task }) => toMove.has(task));
  const plans = moved.map(({ task, counts }): [string, PlannedTask] => {
    const reuse = { files: run.indexed!.files[task]!, counts, madeBy: { workflowId, runId }, toRun: [], empty: [] };
    return [task, { ...planned[task]!, skipping: { ...planned[task]!.skipping, reuse } }];
  });
  return { ...planned, ...Object.fromEntries(plans) };
}

/** For the clean-up. A task with rejected rows keeps its journals, so that the next run tries only those rows again. */
export function completeTasks({ planned, state, linkedJob }: PlannedRun): { complete?: string[] } {
  const complete = Object.entries(state.finishedTasks()).flatMap(([name, { failed = [] }]) => {
    const task = linkedJob.tasks[name]!;
    const stage = taskKindOf(task).savingStage?.(task);
    if (stage) return stage;
    // The calls on files are kept with the output, and the files of a tree are published.
    const needsJournals = failed.length > 0 && !task.batchFiles && !publishedOutput(task)?.isTree;
    return planned.tasks[name]!.skipping?.savedWork && !needsJournals ? name : [];
  });
  return complete.length > 0 ? { complete } : {};
}

export function noteNotKept(run: JobRun, reason: string): void {
  run.state.endNotes.push(`the outputs of its tasks could not be kept, so the next run won't skip them: ${reason}`);
}
