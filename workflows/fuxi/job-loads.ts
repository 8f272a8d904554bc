/** Stages the new files of a job's SQL tables, which stay invisible until the commit. */

import { isMerge } from '../../services/base/output-mode.ts';
import type { Task } from '../../services/fuxi/core/document/job.ts';
import { isRebuilt } from '../../services/fuxi/core/document/merge-fields.ts';
import { type JobRun, type PlannedRun, storedOutputOf, tableOf } from '../../services/fuxi/core/job-master/job-run.ts';
import { firstWriteStep, type WriteRules } from '../../services/fuxi/core/job-master/write-steps.ts';
import { withMovedTable } from '../../services/fuxi/core/reuse/kept-outputs.ts';
import type { StagedWrites } from '../../services/fuxi/writes-contract.ts';
import { assertRowsAreKept } from './check-outputs.ts';
import { type HelperRunner, whilePublishing } from './helper-tasks.ts';
import { reorderingOf } from './job-differences.ts';
import { indexOutputs, outputsToIndex } from './job-kept.ts';
import { mergeRequestOf } from './job-merges.ts';
import { taskKindOf } from './kinds/index.ts';
import type { RunTasks } from './kinds/task-kind.ts';
import { prepareLoads, runWrite, type TaskLoad, taskLoadOf } from './run-write.ts';

/** Bounds the size of a request, and the work that a retry repeats. */
const LOADS_IN_ACTIVITY_MAX = 100;

type Destinations = ReturnType<JobRun['state']['loads']>;

/** Stages all writes of the job. It also lists the outputs that later runs can reuse. */
export async function stageWrites(run: PlannedRun, runTasks: RunTasks): Promise<StagedWrites> {
  const runner = whilePublishing(run, runTasks);
  const waiting = run.state.loads().filter(({ task }) => !run.preparedLoads.has(task));
  while (waiting.length > 0) await stageLoads(run, runner, waiting.splice(0, LOADS_IN_ACTIVITY_MAX));

  const writes: StagedWrites = { compared: [], tables: [] };
  let index = outputsToIndex(run);
  for (const { task } of run.state.loads()) {
    const { loaded, compared } = run.preparedLoads.get(task)!;
    if (index && loaded?.movesTo) index = withMovedTable(index, tableOf(run, task), loaded);
    if (loaded) writes.tables.push(loaded);
    writes.compared.push(compared);
  }
  await indexOutputs(run, index);
  await assertRowsAreKept(run, writes.compared);
  const ofKinds = Object.values(run.linkedJob.tasks).flatMap((task) => taskKindOf(task).stagedWrites?.(run, task) ?? []);
  const all = [writes, ...ofKinds];
  return { compared: all.flatMap(({ compared }) => compared), tables: all.flatMap(({ tables }) => tables) };
}

/** Stages the load of a task before its successors are planned, so that these are skipped if its rows are unchanged. */
export async function stageEarly(run: PlannedRun, runner: HelperRunner, { name, load: destination }: Task): Promise<void> {
  await stageLoads(run, runner, [{ task: name, destination: destination! }]);
  const stored = storedOutputOf(run, name);
  if (stored) run.rowsVersions.set(name, `${stored.content}.${stored.columns}`);
}

async function stageLoads(run: PlannedRun, runner: HelperRunner, destinations: Destinations): Promise<void> {
  const loads = requestsOf(run, destinations);
  for (const [i, prepared] of (await prepareLoads(run, loads)).entries()) {
    const load = loads[i]!;
    const mode = isMerge(load.destination) ? 'merge' : 'other';
    const rules: WriteRules = { mode, mayCompare: load.reordering !== undefined, hasLostCommit: run.hasLostCommit };
    const staged = await runWrite(run, runner, load, firstWriteStep(rules, prepared));
    run.preparedLoads.set(load.table.task, staged);
    run.state.addNotes(staged);
  }
}

const requestsOf = (run: PlannedRun, destinations: Destinations): TaskLoad[] =>
  destinations.map(({ task: name, destination }) => {
    const task = run.linkedJob.tasks[name]!;
    const load = taskLoadOf(run, name, destination);
    return {
      ...load,
      ...taskKindOf(task).loadOptions?.(run, task),
      isForced: (run.hasLostCommit && sharesTable(run, load)) || isRebuilt(run.linkedJob, name),
      ...(isMerge(destination) && { merge: mergeRequestOf(run, name) }),
      ...reorderingOf(run, task),
    };
  });

/** Such loads may replace each other's rows, which the commit explains only if it gets both. A name may leave out its schema. */
const sharesTable = ({ linkedJob: { order, tasks } }: JobRun, { table, destination }: TaskLoad): boolean =>
  order.some((name) => name !== table.task && tasks[name]!.load?.table.split('.').at(-1) === destination.table.split('.').at(-1));
