/** Runs the stages of one task. */

import { CancellationScope, isCancellation, TemporalFailure } from '@temporalio/workflow';
import type { Task } from '../../services/fuxi/core/document/job.ts';
import { predecessorsOf } from '../../services/fuxi/core/document/task-graph.ts';
import type { JobRun } from '../../services/fuxi/core/job-master/job-run.ts';
import { rootCauseOf } from '../root-cause.ts';

export const runInOrder = (run: JobRun, tasks: readonly Task[], runTask: (task: Task) => Promise<void>): Promise<unknown> =>
  Promise.all(startInOrder(run, tasks, runTask));

/** Starts each of the tasks, which are in topological order, when its predecessors among them are done. */
function startInOrder(run: JobRun, tasks: readonly Task[], runTask: (task: Task) => Promise<void>): Promise<void>[] {
  const started = new Map<string, Promise<void>>();
  for (const task of tasks) {
    const predecessors = predecessorsOf(task).map((earlier) => started.get(earlier));
    const running = Promise.all(predecessors).then(() => runTask(task));
    started.set(task.name, running);
    running.catch((error) => isCancellation(error) || (run.state.failedTask ??= task.name));
  }
  return [...started.values()];
}

/** Like `runInOrder`, for tasks that the job can do without. A failure ends them all, without output. @returns its message */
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
