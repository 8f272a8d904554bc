/** A query with `cache.by` runs only for its changed keys (core/plan/keyed-query-stages.ts). If one of these stages fails, it runs whole. */

import { workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../../activities/index.ts';
import { notesAbout } from '../../../services/base/notes.ts';
import { type EncodedTask, encodeTask } from '../../../services/fuxi/core/document/encoding.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import type { PlannedRun } from '../../../services/fuxi/core/job-master/job-run.ts';
import { firstWriteStep } from '../../../services/fuxi/core/job-master/write-steps.ts';
import { queryStageName, ROW_STAGES } from '../../../services/fuxi/core/plan/keyed-query-stages.ts';
import type { TaskPlan, TaskTable } from '../../../services/fuxi/core/plan/planned-job.ts';
import { isSkipped, stagedChangesOf } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { describeQueryWay, MAY_BE_VOLATILE, type QueryWay } from '../../../services/fuxi/keyed-query-contract.ts';
import { type LoadedTable, replacesAll } from '../../../services/fuxi/tables-contract.ts';
import type { JobActivities } from '../job-activities.ts';
import { PLAN_OPTIONS, PUBLISH_OPTIONS } from '../job-activities.ts';
import { countMetric } from '../metrics.ts';
import { callTaskPlanner } from '../plan-deferred.ts';
import { runWrite, taskLoadOf } from '../run-write.ts';
import { runStep } from '../short-steps.ts';
import type { StageRunner, TaskKind } from './task-kind.ts';

type StepRequest = Parameters<Activities['planChangedRows']>[0];

export const KEYED_QUERY: TaskKind = {
  runInStages(run, task, runner) {
    const { byKey, queryWay, skipping } = run.planned.tasks[task.name]!;
    if (byKey) return runByKey(run, task, runner);
    if (isSkipped(skipping)) return undefined;
    const unplanned = skipping ? { because: 'its keys were not compared' } : { because: MAY_BE_VOLATILE, isAlways: true };
    report(run, task, queryWay ?? { way: 'whole', ...unplanned });
    return undefined;
  },
  // After a lost commit, the table may have other rows than those that the changes are for.
  loadOptions: (run, { name }) => (run.hasLostCommit ? {} : { staged: stagedChangesOf(run.planned.tasks[name]!.skipping) }),
};

function report({ state, job }: PlannedRun, { name }: Task, taken: QueryWay): void {
  const note = describeQueryWay(taken);
  state.note(name, 'keys', note, Date.now());
  state.addNotes(notesAbout(name, { notes: [note] }));
  if (!job.trial) countMetric('keyedQueries', 1, { way: taken.way });
}

async function runByKey(run: PlannedRun, task: Task, runner: StageRunner): Promise<void> {
  const { taken, ...plan } = await runChangedKeys(run, task, runner);
  report(run, task, taken);
  const last = taken.way === 'whole' ? await planWhole(run, task, runner, taken.because) : plan;
  await runner.runStages(addStages(run, task, last));
}

/** @returns the plan of the last stage, unless the query must run whole */
async function runChangedKeys(run: PlannedRun, task: Task, runner: StageRunner): Promise<TaskPlan & { taken: QueryWay }> {
  const { name } = task;
  const { workflowId, runId } = workflowInfo();
  const failed = (message: string) => ({
    tasks: {},
    taken: { way: 'whole', because: `a stage for its changed keys has failed: ${message}` } as const,
  });

  const keys = queryStageName(name, 'keys');
  const keysFailure = await runner.tryStages([run.job.tasks[keys]!]);
  if (keysFailure !== undefined) return failed(keysFailure);
  const request: StepRequest = {
    madeBy: { workflowId, runId },
    task: encodeTask(task),
    isUnsized: task.isUnsized,
    planned: run.planned.tasks[name]!,
    done: { keys: tableOfStage(run, keys) },
  };
  const rows = await plan(runner, (steps) =>
    steps.planChangedRows.executeWithOptions({ summary: `plan ${name}: the query for its changed keys` }, [request]),
  );
  if (rows.taken.way !== 'keys') return rows;

  const rowsFailure = await runner.tryStages(addStages(run, task, rows));
  if (rowsFailure !== undefined) return failed(rowsFailure);
  for (const stage of ROW_STAGES)
    if (run.state.isFinished(queryStageName(name, stage))) request.done[stage] = tableOfStage(run, queryStageName(name, stage));
  const loaded = await loadChanges(run, task, runner, request);
  return plan(runner, (steps) => steps.planKeyedResult.executeWithOptions({ summary: `plan ${name}: its result` }, [request, loaded]));
}

const plan = <Result>({ whilePlanning }: StageRunner, call: (steps: JobActivities) => Promise<Result>): Promise<Result> =>
  whilePlanning(runStep(PLAN_OPTIONS, call));

const planWhole = (run: PlannedRun, task: Task, runner: StageRunner, whyWhole: string): Promise<TaskPlan> =>
  plan(runner, (steps) => callTaskPlanner(steps.planDeferredTask, run, task, {}, { whyWhole }));

const tableOfStage = ({ state, smallTables }: PlannedRun, task: string): TaskTable => ({
  task,
  position: 0,
  winners: state.winners(task),
  written: smallTables.get(task),
});

/** Undefined unless the task's only output is a SQL table that can take the changes alone. */
async function loadChanges(run: PlannedRun, task: Task, runner: StageRunner, request: StepRequest): Promise<LoadedTable | undefined> {
  const { name, load: destination } = task;
  if (!destination || !replacesAll(destination) || task.output.kind !== 'table') return undefined;
  const load = taskLoadOf(run, name, destination);
  // An export reads the task's files after the commit has moved them.
  if (load.isExported) return undefined;
  const summary = `prepare the changed rows for ${destination.table}`;
  const begun = await runStep(PUBLISH_OPTIONS, (steps) => steps.loadChangedRows.executeWithOptions({ summary }, [{ ...request, load }]));
  if (!begun) return undefined;
  const rules = { mode: 'changes', mayCompare: false, hasLostCommit: false } as const;
  const staged = await runWrite(run, runner, load, firstWriteStep(rules, { compared: { task: name }, loaded: begun }));
  return staged.loaded;
}

/** Puts the stages of a plan after those that have run. Until its last stage is planned, the task stands in for it. */
function addStages(run: PlannedRun, task: Task, { tasks, stages }: TaskPlan): Task[] {
  const isOwn = ({ name }: Pick<Task, 'name'>): boolean => name === task.name;
  const added = stages?.[task.name] ?? [encodeTask(task)];
  // The helpers of a load come after their task, except for those of its changes.
  const afterKeys = (stage: Task): EncodedTask =>
    encodeTask(stage.needs?.includes(task.name) ? { ...stage, needs: [queryStageName(task.name, 'keys')] } : stage);
  const earlier = run.stagesOf(task.name).filter((stage) => !isOwn(stage));
  run.addPlan(
    { tasks, stages: { [task.name]: [...earlier.map(afterKeys), ...added, ...(added.some(isOwn) ? [] : [encodeTask(task)])] } },
    Date.now(),
  );
  return added.map(({ name }) => run.job.tasks[name]!);
}
