/** A task with a private database. Its attempt builds tables in a DuckDB file and writes those that have changed, and the job's commit publishes them. */

import { ApplicationFailure, workflowInfo } from '@temporalio/workflow';
import { timetableOf } from '../../../services/base/timetable.ts';
import type { AttemptReport } from '../../../services/fuxi/batch-contract.ts';
import { encodeTask } from '../../../services/fuxi/core/document/encoding.ts';
import { isRebuilt, pendingLoadsIn } from '../../../services/fuxi/core/document/merge-fields.ts';
import { ancestorsOf } from '../../../services/fuxi/core/document/task-graph.ts';
import { type PlannedRun, tableOf } from '../../../services/fuxi/core/job-master/job-run.ts';
import { databaseCursorOf } from '../../../services/fuxi/core/kinds/duckdb.ts';
import { publishesSchema, readsAnyTable } from '../../../services/fuxi/core/kinds/program-facts.ts';
import { winningAttempt } from '../../../services/fuxi/core/task-master/winners.ts';
import type { DuckDbProgram } from '../../../services/fuxi/duckdb-contract.ts';
import type { BuiltTable } from '../../../services/fuxi/progress-contract.ts';
import { stagingDirectory } from '../../../services/fuxi/tables-contract.ts';
import type { StagedWrites } from '../../../services/fuxi/writes-contract.ts';
import { jobActivities, PLAN_OPTIONS } from '../job-activities.ts';
import type { TaskRunResult } from '../task-master-runner.ts';
import type { TaskMasters } from '../task-masters.ts';
import type { TaskKind, TaskOf } from './task-kind.ts';

/** Each round finds at least one more table that the project reads without naming it. */
const ROUNDS_MAX = 20;

const activities = jobActivities(PLAN_OPTIONS);

export const DUCKDB: TaskKind<DuckDbProgram> = {
  begin: withRebuild,
  runAttempts: runRounds,
  stagedWrites: stagedRelationsOf,
  cursor: (_, { name, program }) => ({ ...databaseCursorOf(program), task: name, attempt: 'given' }),
};

function withRebuild({ linkedJob }: PlannedRun, _: TaskMasters, task: TaskOf<DuckDbProgram>): TaskOf<DuckDbProgram> {
  const { duckdb } = task.program;
  if (!duckdb.dbt || !isRebuilt(linkedJob, task.name)) return task;
  return { ...task, program: { ...task.program, duckdb: { ...duckdb, dbt: { ...duckdb.dbt, fullRefresh: true } } } };
}

/** An attempt that lacks a table says so and stops. The next round gives it that table. */
async function runRounds(run: PlannedRun, masters: TaskMasters, task: TaskOf<DuckDbProgram>): Promise<TaskRunResult> {
  const { name, program } = task;
  const request = requestOf(run, task);
  let attempt: number | undefined;
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const begun = await activities.beginDatabase.executeWithOptions({ summary: `find the tables that ${name} begins with` }, [
      { ...request, ...earlierTablesOf(run, task), lackingAttempt: attempt },
    ]);
    const duckdb = { ...program.duckdb, given: begun.given, dateMs: dateMsOf(run) };
    const toRun = { ...task, program: { ...program, duckdb } };
    const options = { shard: 0, shards: 1, firstAttempt: (attempt ?? 0) + 1, suffix: round === 0 ? '' : `.round-${round + 1}` };
    const result = await masters.runInstances(run, toRun, [0], options);
    attempt = winningAttempt(result.winners, 0);
    if (result.report?.lacksInputs) continue;
    const { fingerprints, inputs } = run.planned.tasks[name]!;
    const { report, ...found } = await activities.stageDatabase.executeWithOptions({ summary: `list the changes of ${name}` }, [
      { ...request, ...begun, attempt, others: otherTasksOf(run, name), declared: { fingerprints, inputs } },
    ]);
    run.addPlan({ tasks: { [name]: { ...run.planned.tasks[name]!, ...found } } }, Date.now());
    return { ...result, report };
  }
  throw ApplicationFailure.nonRetryable(`${name} reads many tables without naming them; name them with ref() or source()`, 'InvalidJob');
}

const dateMsOf = ({ linkedJob: { date }, origin }: PlannedRun): number | undefined =>
  date === undefined ? undefined : timetableOf(origin.stepFields).startMsOf(date);

function requestOf({ linkedJob, signed }: PlannedRun, task: TaskOf<DuckDbProgram>) {
  const { name, renamedFrom, user, quotaGroup, trial, readsTrials, submitter } = linkedJob;
  const { runId, startTime } = workflowInfo();
  const signature = submitter && { job: signed, atMs: startTime.getTime() };
  return { runId, task: encodeTask(task), job: { name, renamedFrom, user, quotaGroup, trial, readsTrials }, signature };
}

/** What the tasks before it will publish. */
function earlierTablesOf(run: PlannedRun, { name, program }: TaskOf<DuckDbProgram>) {
  const { tasks } = run.linkedJob;
  const ancestors = readsAnyTable(program) ? ancestorsOf(tasks, name) : new Set<string>();
  const loads = pendingLoadsIn(run.linkedJob).filter((load) => ancestors.has(load.task));
  return {
    loads,
    staged: [...ancestors].filter((each) => publishesSchema(tasks[each]!.program)),
    earlier: { tables: Object.fromEntries(loads.map((load) => [load.task, tableOf(run, load.task)])), secrets: run.secrets },
  };
}

/** The tables that the job's other tasks write, and those that they read without seeing this task's. */
function otherTasksOf({ linkedJob, state }: PlannedRun, name: string) {
  const others = Object.values(linkedJob.tasks).filter((each) => each.name !== name);
  const builtBy = (other: string): string[] => changedOrKept(state.reportOf(other)).map(({ table }) => table);
  return others.map(({ name: task, load, inputs, mirrors, when }) => ({
    task,
    writes: [...(load ? [load.table] : []), ...(state.isFinished(task) ? builtBy(task) : [])],
    reads: Object.values(when || mirrors?.includes(name) ? {} : inputs).flatMap((input) =>
      input.kind === 'table' && input.source.kind === 'sql' && !input.source.table.at ? input.source.table.sqlTable : [],
    ),
  }));
}

const changedOrKept = ({ built = [] }: AttemptReport): BuiltTable[] => built.filter(({ isChanged }) => isChanged !== undefined);

/** One load for each relation, in the order of the manifest. */
function stagedRelationsOf({ state }: PlannedRun, { name: task, program }: TaskOf<DuckDbProgram>): StagedWrites {
  const directory = stagingDirectory(workflowInfo().runId, task);
  return {
    compared: changedOrKept(state.reportOf(task)).map(() => ({ task, mode: 'replace' as const })),
    tables: [{ table: program.duckdb.schema, rows: 0, directory }],
  };
}
