/** Divides the instances of a large task into shards, each with its own TaskMaster. */

import { ApplicationFailure, condition } from '@temporalio/workflow';
import type { Task } from '../../services/fuxi/core/document/job.ts';
import type { PlannedRun } from '../../services/fuxi/core/job-master/job-run.ts';
import { shardSizeOf, shardSizeToFill, shardsOf } from '../../services/fuxi/core/plan/shards.ts';
import { concurrencyOf, failuresAllowed, tooManyFailures } from '../../services/fuxi/core/task-master/task-limits.ts';
import type { TaskRunResult } from './task-master-runner.ts';
import type { TaskMasters } from './task-masters.ts';

export function startShards(run: PlannedRun, masters: TaskMasters, task: Task, toRun: number[]): Promise<TaskRunResult>[] {
  const { instances, slots } = run.planned.tasks[task.name]!;
  const [usual, filling] = [shardSizeOf(task, toRun.length), shardSizeToFill(toRun.length, slots)];
  const shards = shardsOf(toRun.length, filling < Math.min(usual, toRun.length) ? filling : usual);
  const { shardsAtOnce, atOnce } = concurrencyOf(task.atOnce, shards.length);
  const allowed = failuresAllowed(task.mayFail, instances);
  let [shardsEnded, failures] = [0, 0];
  const runShard = ({ from, to }: { from: number; to: number }, shard: number): Promise<TaskRunResult> => {
    const indexes = toRun.slice(from, to);
    const suffix = shards.length > 1 ? `.${shard}` : '';
    const running = masters.runInstances(run, task, indexes, { shard, shards: shards.length, firstAttempt: 1, suffix, atOnce });
    const counted = allowed === 0 ? running : running.then(countFailures);
    counted.then(
      () => shardsEnded++,
      () => {},
    );
    return counted;
  };
  // Each TaskMaster knows only the failures of its own shard.
  const countFailures = (result: TaskRunResult): TaskRunResult => {
    const failed = (result.failed ?? []).filter(({ rejected }) => !rejected);
    failures += failed.length;
    if (failures <= allowed) return result;
    const { instance, message } = failed[0] ?? {};
    throw ApplicationFailure.nonRetryable(
      `${task.name}: ${tooManyFailures(allowed)}; instance ${instance} failed: ${message}`,
      'ProgramFailed',
    );
  };
  return shards.map((range, shard) =>
    shard < shardsAtOnce ? runShard(range, shard) : condition(() => shardsEnded > shard - shardsAtOnce).then(() => runShard(range, shard)),
  );
}
