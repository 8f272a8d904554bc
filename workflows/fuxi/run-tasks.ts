import { ApplicationFailure, CancellationScope, condition, isCancellation, sleep, TemporalFailure } from '@temporalio/workflow';
import type { Task } from '../../services/fuxi/core/document/job.ts';
import { predecessorsOf } from '../../services/fuxi/core/document/task-graph.ts';
import { rootCauseOf } from '../root-cause.ts';
import type { JobRun } from './job-run.ts';
import { repairLoop } from './repair-shuffles.ts';
import { startTasks } from './run-task.ts';
import type { TaskMasters } from './task-masters.ts';

/**
 * Runs the DAG of a planned job: each task starts when its predecessors are done. The first failure, or the job's timeout, cancels the rest. The
 * repair loop reruns instances whose output was lost.
 * @param when selects the tasks that run after publishing or after a failure, instead of the ordinary ones
 */
export function runTasks(run: JobRun, masters: TaskMasters, when?: Task['when']): Promise<undefined> {
  const tasks = run.job.order.map((name) => run.job.tasks[name]!).filter((task) => task.when === when);
  return runTaskList(run, masters, tasks);
}

/** @param tasks in topological order, and all with the same `when` */
export async function runTaskList(run: JobRun, masters: TaskMasters, tasks: readonly Task[]): Promise<undefined> {
  const when = tasks[0]?.when;
  // The ordinary tasks have ended, so the shuffle outputs that they reported as lost need no repair.
  if (when) run.lostOutputs.length = 0;
  const scope = new CancellationScope();
  await scope.run(async () => {
    const started = startTasks(run, masters, tasks);
    const repairing = new Map<string, Promise<void>>();
    const repairs = repairLoop(run, masters, repairing);
    try {
      await Promise.race([Promise.all(started), repairs, ...(when ? [] : deadline(run))]);
    } finally {
      // Stop everything that is still running before the clean-up. After a success that is only the repair loop.
      scope.cancel();
      await CancellationScope.nonCancellable(async () => {
        await Promise.allSettled([...started, repairs, ...repairing.values()]);
        // A task fails as soon as one of its TaskMasters does. Wait for the others, because a retry reuses their workflow ids.
        if (masters.count > 0) await condition(() => masters.count === 0);
      });
    }
  });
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

/** Starts each of the tasks, which are in topological order, when its predecessors among them are done. */
export function startInOrder(run: JobRun, tasks: readonly Task[], runTask: (task: Task) => Promise<void>): Promise<void>[] {
  const started = new Map<string, Promise<void>>();
  for (const task of tasks) {
    const predecessors = predecessorsOf(task).map((earlier) => started.get(earlier));
    const running = Promise.all(predecessors).then(() => runTask(task));
    started.set(task.name, running);
    running.catch((error) => isCancellation(error) || (run.state.failedTask ??= task.name));
  }
  return [...started.values()];
}

/** Like `startInOrder`, for tasks that the job can do without. A failure ends them all, without output. @returns its message */
export async function tryInOrder(run: JobRun, tasks: readonly Task[], runTask: (task: Task) => Promise<void>): Promise<string | undefined> {
  const { state } = run;
  const scope = new CancellationScope();
  let started: Promise<void>[] = [];
  try {
    await scope.run(() => Promise.all((started = startInOrder(run, tasks, runTask))));
    return undefined;
  } catch (error) {
    if (isCancellation(error) || !(error instanceof TemporalFailure)) throw error;
    scope.cancel();
    await Promise.allSettled(started);
    for (const { name } of tasks) {
      if (state.failedTask === name) state.failedTask = undefined;
      if (!state.isFinished(name)) state.finishTask(name, { winners: state.winners(name) }, Date.now());
    }
    return rootCauseOf(error).message.split('\n', 1)[0];
  }
}
