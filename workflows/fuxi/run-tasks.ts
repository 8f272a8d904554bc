import { ApplicationFailure, CancellationScope, condition, patched, sleep } from '@temporalio/workflow';
import type { Task } from '../../services/fuxi/core/job.ts';
import { SHARDS_AT_ONCE, shardsOf } from '../../services/fuxi/core/shards.ts';
import { joinWinners } from '../../services/fuxi/core/winners.ts';
import type { JobRun } from './job-run.ts';
import { repairLoop } from './repair-shuffles.ts';
import type { TaskRunResult } from './task-master-runner.ts';
import type { TaskMasters } from './task-masters.ts';

/**
 * Runs the DAG of a planned job: each task starts when its predecessors are done. The first failure, or the job's timeout, cancels the rest. A large
 * task is divided into shards, each with its own TaskMaster. The repair loop reruns instances whose output was lost.
 */
export async function runTasks(run: JobRun, masters: TaskMasters): Promise<void> {
  const scope = new CancellationScope();
  await scope.run(async () => {
    const started = new Map<string, Promise<void>>();
    for (const name of run.job.order) {
      const predecessors = run.state.predecessorsOf(name).map((earlier) => started.get(earlier)!);
      started.set(
        name,
        Promise.all(predecessors).then(() => runTask(run, masters, run.job.tasks[name]!)),
      );
    }
    const repairing = new Map<string, Promise<void>>();
    const repairs = repairLoop(run, masters, repairing);
    try {
      await Promise.race([Promise.all(started.values()), repairs, ...deadline(run)]);
    } finally {
      // Stop everything that is still running before the clean-up. After a success that is only the repair loop.
      scope.cancel();
      await CancellationScope.nonCancellable(async () => {
        await Promise.allSettled([...started.values(), repairs, ...repairing.values()]);
        // A task fails as soon as one of its TaskMasters does. Wait for the others, because a retry reuses their workflow ids.
        if (masters.count > 0 && patched('all-task-masters-end')) await condition(() => masters.count === 0);
      });
    }
  });
}

/** Rejects when the job's `timeout` has passed. */
function deadline(run: JobRun): Promise<never>[] {
  const { timeoutMs } = run.job;
  if (timeoutMs === undefined) return [];
  const leftMs = run.begunAtMs + timeoutMs - Date.now();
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

/** Runs all shards of a task. `giveBack` then releases its containers, unless a successor starts at once and can reuse them. */
async function runTask(run: JobRun, masters: TaskMasters, task: Task): Promise<void> {
  if (run.state.isFinished(task.name)) return;
  const planned = run.planned!.tasks[task.name]!;
  const shards = shardsOf(planned.instances);
  let shardsEnded = 0;
  const runShard = ({ from, to }: { from: number; to: number }, shard: number): Promise<TaskRunResult> => {
    const indexes = Array.from({ length: to - from }, (_, i) => from + i);
    const suffix = shards.length > 1 ? `.${shard}` : '';
    const running = masters.runInstances(task, indexes, { shard, shards: shards.length, firstAttempt: 1, suffix });
    running.then(
      () => shardsEnded++,
      () => {},
    );
    return running;
  };
  const results = await Promise.all(
    shards.map((range, shard) =>
      shard < SHARDS_AT_ONCE
        ? runShard(range, shard)
        : condition(() => shardsEnded > shard - SHARDS_AT_ONCE).then(() => runShard(range, shard)),
    ),
  );
  run.state.finishTask(task.name, joinWinners(results.map((result) => result.winners)), Date.now());
  run.show();
  if (!run.state.startsOthers(task.name)) masters.giveBack();
}
