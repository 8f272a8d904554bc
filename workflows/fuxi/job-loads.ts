/** Prepares the new files of a job's SQL tables, which stay invisible until the commit. */

import type { Activities } from '../../activities/index.ts';
import { joinNotes } from '../../services/base/notes.ts';
import { isMerge } from '../../services/base/output-mode.ts';
import type { Task } from '../../services/fuxi/core/document/job.ts';
import { asRebuilt, isRebuilt } from '../../services/fuxi/core/document/merge-fields.ts';
import { describeDestination } from '../../services/fuxi/core/job-master/describe-job.ts';
import { briefly } from '../../services/fuxi/core/job-master/warnings.ts';
import { isSmallOutput } from '../../services/fuxi/core/plan/small-tasks.ts';
import { withMovedTable } from '../../services/fuxi/core/reuse/kept-outputs.ts';
import type { LoadedTable } from '../../services/fuxi/tables-contract.ts';
import { reorderingOf, runComparison } from './job-differences.ts';
import { indexOutputs, outputsToIndex } from './job-kept.ts';
import { mergeRequestOf, settleMerge } from './job-merges.ts';
import { type JobRun, PUBLISH_OPTIONS, storedOutputOf, tableOf } from './job-run.ts';
import { taskKindOf } from './kinds/index.ts';
import { runStep } from './short-steps.ts';
import { type HelperRunner, runMerge, runWriter, taskLoadOf, whilePublishing } from './table-writer.ts';
import type { TaskMasters } from './task-masters.ts';

/** Bounds the size of a request, and the work that a retry repeats. */
const LOADS_IN_ACTIVITY_MAX = 100;
/** This many small loads fit the time of a local activity. */
const LOCAL_LOADS_MAX = 4;

export type TaskLoad = Parameters<Activities['prepareLoads']>[0][number];
export type PreparedLoad = Awaited<ReturnType<Activities['prepareLoads']>>[number];
export type ComparedLoads = PreparedLoad['compared'][];

/** @returns each load, and the tables that don't have their rows already. It also lists the outputs that later runs can reuse. */
export async function prepareLoads(run: JobRun, masters: TaskMasters): Promise<[ComparedLoads, LoadedTable[]]> {
  const runner = whilePublishing(run, masters);
  const waiting = run.state.loads().filter(({ task }) => !run.preparedLoads.has(task));
  while (waiting.length > 0) {
    const loads = requestsOf(run, waiting.splice(0, LOADS_IN_ACTIVITY_MAX));
    for (const [i, prepared] of (await beginLoads(run, loads)).entries()) {
      const load = loads[i]!;
      recordLoad(run, load, await (isMerge(load.destination) ? finishMerge : finishLoad)(run, runner, load, prepared));
    }
  }

  const compared: ComparedLoads = [];
  const tables: LoadedTable[] = [];
  let index = outputsToIndex(run);
  for (const { task } of run.state.loads()) {
    const { loaded, ...prepared } = run.preparedLoads.get(task)!;
    if (index && loaded?.movesTo) index = withMovedTable(index, tableOf(run, task), loaded);
    if (loaded) tables.push(loaded);
    compared.push(prepared.compared);
  }
  await indexOutputs(run, index);
  const staged = Object.values(run.linkedJob.tasks).flatMap((task) => taskKindOf(task).stagedTables?.(run, task) ?? []);
  return [compared.concat(staged.flatMap((each) => each.compared)), tables.concat(staged.flatMap((each) => each.tables))];
}

/** Prepares the load of a task before its successors are planned, so that these are skipped if its rows are unchanged. */
export async function prepareEarly(run: JobRun, runner: HelperRunner, { name, load: destination }: Task): Promise<void> {
  const loads = requestsOf(run, [{ task: name, destination: destination! }]);
  const [prepared] = await beginLoads(run, loads);
  recordLoad(run, loads[0]!, await finishLoad(run, runner, loads[0]!, prepared!));
  const stored = storedOutputOf(run, name);
  if (stored) run.rowsVersions.set(name, `${stored.content}.${stored.columns}`);
}

const requestsOf = (run: JobRun, loads: ReturnType<JobRun['state']['loads']>): TaskLoad[] =>
  taskLoadsOf(run, loads).map((load) => ({
    ...load,
    isForced: (run.hasLostCommit && sharesTable(run, load)) || isRebuilt(run.linkedJob, load.table.task),
    ...(isMerge(load.destination) && { merge: mergeRequestOf(run, load.table.task) }),
    ...reorderingOf(run, run.linkedJob.tasks[load.table.task]!),
  }));

function recordLoad(run: JobRun, { table }: TaskLoad, finished: PreparedLoad): void {
  run.preparedLoads.set(table.task, finished);
  run.state.addNotes(finished);
}

function beginLoads(run: JobRun, loads: TaskLoad[]): Promise<PreparedLoad[]> {
  const isLocal = loads.length <= LOCAL_LOADS_MAX && loads.every(({ table }) => isSmallOutput(run.state.taskProgress(table.task)));
  const summary = describeLoads(loads);
  const sharesManifest = loads.length > LOCAL_LOADS_MAX && !run.job.trial;
  const request = sharesManifest ? loads.map((load) => ({ ...load, sharesManifest })) : loads;
  return runStep(PUBLISH_OPTIONS, (steps) => steps.prepareLoads.executeWithOptions({ summary }, [request]), { isLocal });
}

/** Runs the tasks that write the new files, and that compare them or remove the replaced rows. */
async function finishLoad(run: JobRun, runner: HelperRunner, load: TaskLoad, prepared: PreparedLoad): Promise<PreparedLoad> {
  const { task } = load.table;
  const written = prepared.loaded?.writing ? await runWriter(run, runner, task, prepared.loaded) : prepared.loaded;
  const mayCompare = load.reordering && !prepared.isFirst && !prepared.replacement;
  if (written && mayCompare) return runComparison(run, runner, task, { ...prepared, loaded: written });
  const removesRows = written && (isMerge(load.destination) || written.isChange);
  return { ...prepared, loaded: removesRows ? await runMerge(run, runner, task, written) : written };
}

/** A rebuild begins as a merge too, which counts the rows that it would remove. */
async function finishMerge(run: JobRun, runner: HelperRunner, load: TaskLoad, prepared: PreparedLoad): Promise<PreparedLoad> {
  let finished = await finishLoad(run, runner, load, prepared);
  const { history, notes, replacesTable } = settleMerge(run, load.table.task, prepared, finished.loaded?.keptRows);
  if (replacesTable) {
    const replacing = { ...load, destination: asRebuilt(load.destination) };
    const [begun] = await beginLoads(run, [replacing]);
    finished = await finishLoad(run, runner, replacing, begun!);
  }
  const compared = { ...finished.compared, mode: 'merge' as const, key: load.destination.key, merges: history };
  return { ...finished, ...joinNotes(notes, finished), compared };
}

/** Such loads may replace each other's rows, which the commit explains only if it gets both. A name may leave out its schema. */
const sharesTable = ({ linkedJob: { order, tasks } }: JobRun, { table, destination }: TaskLoad): boolean =>
  order.some((name) => name !== table.task && tasks[name]!.load?.table.split('.').at(-1) === destination.table.split('.').at(-1));

export const taskLoadsOf = (run: JobRun, loads = run.state.loads()): TaskLoad[] =>
  loads.map(({ task, destination }) => ({ ...taskLoadOf(run, task, destination), ...loadOptionsOf(run, run.linkedJob.tasks[task]!) }));

const loadOptionsOf = (run: JobRun, task: Task): Partial<TaskLoad> | undefined => taskKindOf(task).loadOptions?.(run, task);

export const describeLoads = (loads: readonly TaskLoad[]): string =>
  `prepare the rows for ${briefly(loads.map(({ destination }) => describeDestination(destination)))}`;
