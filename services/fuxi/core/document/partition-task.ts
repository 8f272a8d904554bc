/**
 * Implements the output option `partitions`: n files, with records assigned by key. Any instance may emit any key, so this adds a shuffle and a task
 * `<task>.partitions` with one instance per file. The added name can't collide, because task names in a document have no dot. `asIs`: the program's
 * `combine` function is not applied to this shuffle.
 */
import { outputsOf } from '../../contract.ts';
import { helperOf, NO_LIMITS } from './helper-task.ts';
import type { OneDestination, Task } from './job.ts';

/** Returns the task, followed by the task that writes its partitions if it has any. */
export function splitPartitions(task: Task): Task[] {
  const outputs = outputsOf<OneDestination>(task.output);
  const [files, ...others] = outputs;
  if (files?.kind !== 'files' || files.partitions === undefined) return [task];
  const { partitions, ...output } = files;
  const name = `${task.name}.partitions`;
  const shuffles: OneDestination[] = [{ kind: 'shuffle', to: name, asIs: true }, ...others];
  return [
    { ...task, output: shuffles.length === 1 ? shuffles[0]! : { kind: 'several', outputs: shuffles } },
    helperOf(task, {
      name,
      program: { kind: 'partition' },
      instances: partitions,
      labels: undefined,
      ...NO_LIMITS,
      inputs: { input: { kind: 'shuffle', from: [task.name] } },
      output,
    }),
  ];
}
