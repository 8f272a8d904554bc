/** Runs the DAG of a planned job. The TaskScheduler (core/job-master/task-scheduler.ts) decides, and run-task.ts has the steps of each task. */

import { ApplicationFailure, CancellationScope, condition, isCancellation, sleep } from '@temporalio/workflow';
import type { Task } from '../../services/fuxi/core/document/job.ts';
import type { JobRun, PlannedRun } from '../../services/fuxi/core/job-master/job-run.ts';
import { TaskQueue } from '../../services/fuxi/core/job-master/task-queue.ts';
import { type SchedulerCommand, TaskScheduler } from '../../services/fuxi/core/job-master/task-scheduler.ts';
import { isSmallQuery } from './plan-deferred.ts';
import { QueryBatches } from './query-batches.ts';
import { repairLoop } from './repair-shuffles.ts';
import { runTask, type TaskContext } from './run-task.ts';
import type { TaskMasters } from './task-masters.ts';
import { finishIfSkipped } from './task-outcome.ts';

/** @param when selects the tasks that run after publishing or after a failure, instead of the ordinary ones */
export function runTasks(run: PlannedRun, masters: TaskMasters, when?: Task['when']): Promise<undefined> {
  const tasks = run.job.order.map((name) => run.job.tasks[name]!).filter((task) => task.when === when);
  return runTaskList(run, masters, tasks);
}

/**
 * Each task starts when its predecessors are done. The first failure, or the job's timeout, cancels the rest. The repair loop reruns instances whose
 * output was lost.
 * @param tasks in topological order, and all with the same `when`
 */
export async function runTaskList(run: PlannedRun, masters: TaskMasters, tasks: readonly Task[]): Promise<undefined> {
  const when = tasks[0]?.when;
  // The ordinary tasks have ended, so the shuffle outputs that they reported as lost need no repair.
  if (when) run.lostOutputs.length = 0;
  const scheduler = new TaskScheduler(queueOf(run, tasks));
  const context = { run, masters, scheduler, batches: new QueryBatches(run, scheduler.queue) };
  const scope = new CancellationScope();
  await scope.run(async () => {
    const repairing = new Map<string, Promise<void>>();
    const loops = [schedule(context), repairLoop(run, masters, repairing)];
    try {
      await Promise.race([...loops, ...(when ? [] : deadline(run))]);
    } finally {
      // Stop everything that is still running before the clean-up. After a success that is only the repair loop.
      scope.cancel();
      await CancellationScope.nonCancellable(async () => {
        await Promise.allSettled([...loops, ...repairing.values()]);
        // A task fails as soon as one of its TaskMasters does. Wait for the others, because a retry reuses their workflow ids.
        await condition(() => scheduler.isIdle && masters.count === 0);
      });
    }
  });
}

function queueOf(run: PlannedRun, tasks: readonly Task[]): TaskQueue {
  const { state } = run;
  const unfinished = tasks.filter(({ name }) => !state.isFinished(name));
  return new TaskQueue(unfinished, {
    cores: run.planned.cores,
    isSmallQuery: (task) => isSmallQuery(run, task),
    isPaused: ({ name }) => !state.paused && state.isPaused(name),
  });
}

async function schedule(context: TaskContext): Promise<void> {
  for (;;) {
    const command = await nextCommand(context);
    if (command.kind === 'end') return;
    if (command.kind === 'fail') throw command.error;
    if (command.kind === 'release') context.masters.releaseContainers();
    else startNext(context);
  }
}

/**
 * Asks only once all other code of the workflow waits. By then a task that has just started has taken its containers and its followers, however
 * many `await`s lie on its way.
 */
async function nextCommand({ scheduler, masters }: TaskContext): Promise<SchedulerCommand> {
  for (;;) {
    // Temporal evaluates a condition at once, and again whenever no promise can go on.
    let evaluations = 0;
    await condition(() => evaluations++ > 0 && scheduler.decide(masters) !== undefined);
    const command = scheduler.decide(masters);
    if (command) return command;
  }
}

/** Temporal records a stack trace for each promise, and allows a workflow task 10 s. So skipped tasks get no promise. */
function startNext(context: TaskContext): void {
  const { run, scheduler } = context;
  while (scheduler.queue.canStart) {
    const task = scheduler.queue.start();
    if (!finishIfSkipped(run, task)) return void followTask(context, task);
    scheduler.queue.finish(task);
  }
}

async function followTask(context: TaskContext, task: Task): Promise<void> {
  context.scheduler.beginTask(task);
  try {
    await runTask(context, task);
    context.scheduler.endTask(task);
  } catch (error) {
    if (!isCancellation(error)) context.run.state.failedTask ??= task.name;
    context.scheduler.failTask(task, error);
  }
}

/** Rejects when the job's `timeout` has passed. */
export function deadline(run: JobRun): Promise<never>[] {
  const { timeoutMs } = run.job;
  if (timeoutMs === undefined) return [];
  const leftMs = run.timeoutStartMs + timeoutMs - Date.now();
  const late = async (): Promise<never> => {
    await sleep(Math.max(1, leftMs), { summary: "the job's timeout" });
    throw ApplicationFailure.create({
      nonRetryable: true,
      type: 'TimedOut',
      message: `the tasks did not end within the job's timeout of ${timeoutMs / 1_000} s`,
    });
  };
  return [late()];
}
