/** The steps of one task of a job, in their order. */

import type { Task } from '../../services/fuxi/core/document/job.ts';
import type { PlannedRun } from '../../services/fuxi/core/job-master/job-run.ts';
import type { TaskScheduler } from '../../services/fuxi/core/job-master/task-scheduler.ts';
import type { TaskOutcome } from '../../services/fuxi/core/plan/planned-job.ts';
import { isSkipped } from '../../services/fuxi/core/reuse/kept-outputs.ts';
import { mayGetDifference } from './job-differences.ts';
import { stageEarly } from './job-loads.ts';
import { taskKindOf } from './kinds/index.ts';
import type { StageRunner } from './kinds/task-kind.ts';
import { planDeferred } from './plan-deferred.ts';
import type { QueryBatches } from './query-batches.ts';
import { runInOrder, tryInOrder } from './run-stages.ts';
import { noteLargeFile, sizeByInput } from './size-task.ts';
import type { TaskRunResult } from './task-master-runner.ts';
import type { TaskMasters } from './task-masters.ts';
import { beginTask, judgeChecks, outcomeOf, passWithoutAttempt, rowsOf } from './task-outcome.ts';
import { startShards } from './task-shards.ts';

export interface TaskContext {
  run: PlannedRun;
  masters: TaskMasters;
  scheduler: TaskScheduler;
  batches: QueryBatches;
}

/** Plans a task if it is deferred, which can divide its query into stages, and runs it. */
export async function runTask(context: TaskContext, task: Task): Promise<void> {
  const { run, scheduler, batches } = context;
  const runner = stageRunnerOf(context);
  await runner.whilePlanning(batches.planWithOthers(task));
  const stages = await runner.whilePlanning(planStages(run, task));
  const ownStages = taskKindOf(task).runInStages?.(run, task, runner);
  batches.begin(task);
  await (ownStages ?? (stages ? runner.runStages(stages) : runStage(context, task)));
  // A query that was divided with the job's plan is in the queue as its stages, which have no `load`.
  const declared = run.linkedJob.tasks[task.name];
  const hasRun = !isSkipped(run.planned.tasks[task.name]!.skipping);
  if (hasRun && declared && mayGetDifference(run, declared)) await stageEarly(run, runner, declared);
  scheduler.queue.finish(task);
  await runner.whilePlanning(batches.end(task));
}

/** @returns the task's stages, if it gets any now */
async function planStages(run: PlannedRun, task: Task): Promise<Task[] | undefined> {
  if (!run.planned.tasks[task.name]!.isDeferred) return undefined;
  const plan = await planDeferred(run, task);
  run.addPlan(plan, Date.now());
  return plan.stages && run.stagesOf(task.name);
}

/** Runs a planned stage, or a task that has none. */
async function runStage({ run, masters }: TaskContext, task: Task): Promise<void> {
  const kind = taskKindOf(task);
  if (run.planned.tasks[task.name]!.isSizedLate) await sizeByInput(run, masters, task);
  const toRun = (await kind.begin?.(run, masters, task)) ?? task;
  const indexes = beginTask(run, task);
  const results = await runAttempts(run, masters, toRun, indexes);
  const outcome = outcomeOf(run, task, indexes, results);
  if (kind.finish) outcome.report = await kind.finish(run, toRun, outcome.winners);
  // The last stage of a query has the name of its task, but not its other fields.
  const declared = run.linkedJob.tasks[task.name];
  const finished = declared ? await withRows(run, declared, outcome) : outcome;
  if (declared && results.length === 1) noteLargeFile(run, declared, results[0]!.progress);
  run.state.finishTask(task.name, finished, Date.now());
}

async function runAttempts(run: PlannedRun, masters: TaskMasters, task: Task, indexes: number[]): Promise<TaskRunResult[]> {
  if (run.planned.tasks[task.name]!.hasPassed) return [passWithoutAttempt(run, task)];
  run.state.waitTime.beginTask(task.name, Date.now());
  try {
    const own = taskKindOf(task).runAttempts?.(run, masters, task);
    return await Promise.all(own ? [own] : startShards(run, masters, task, indexes));
  } finally {
    run.state.waitTime.endTask(task.name, Date.now());
  }
}

/** Reads the rows of checks, each of which is a problem, and those of a task with `result`. */
async function withRows(run: PlannedRun, task: Task, outcome: TaskOutcome): Promise<TaskOutcome> {
  const { hasPassed, skipping } = run.planned.tasks[task.name]!;
  // The output of a failed check is never kept, and a skipped one has its warnings in its plan.
  const hasNoRows = hasPassed || isSkipped(skipping) || run.smallTables.get(task.name)?.reading.isEmpty;
  const judged = task.checksOf !== undefined && !hasNoRows ? await judgeChecks(run, task, outcome) : outcome;
  return task.isResult ? { ...judged, values: await rowsOf(run, task, outcome.winners) } : judged;
}

function stageRunnerOf(context: TaskContext): StageRunner {
  const { run, scheduler } = context;
  return {
    runStages: (stages) => runInOrder(run, stages, (stage) => runStage(context, stage)),
    tryStages: (stages) => tryInOrder(run, stages, (stage) => runStage(context, stage)),
    async whilePlanning(step) {
      scheduler.countPlanning(1);
      try {
        return await step;
      } finally {
        scheduler.countPlanning(-1);
      }
    },
  };
}
