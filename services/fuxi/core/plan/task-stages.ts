/**
 * An SQL task with a large input runs as the stages of its query, such as `total.s1`, `total.s2` and `total`. This is decided when the job is
 * planned. The last stage keeps the name of the task, and writes its output.
 */

import type { QueryPlan } from '../../query-contract.ts';
import { decodeTask, type EncodedTask } from '../document/encoding.ts';
import { helperOf } from '../document/helper-task.ts';
import type { Job, OneDestination, Task } from '../document/job.ts';
import { upstreamStages } from '../document/query-tasks.ts';
import { instancesOfStage } from './stage-part.ts';

/** Returns a copy of the query plan in which each stage is renamed to its task name: `<task>.<stage>`, or `<task>` for the last. */
export function withTaskNames(task: string, plan: QueryPlan): QueryPlan {
  const nameOf = (stage: string): string => (stage === plan.stages.at(-1)!.name ? task : `${task}.${stage}`);
  const stages = plan.stages.map((stage) => {
    const reads = Object.entries(stage.reads).map(([table, read]) => [
      table,
      'stage' in read ? { ...read, stage: nameOf(read.stage) } : read,
    ]);
    return { ...stage, name: nameOf(stage.name), reads: Object.fromEntries(reads) };
  });
  return { ...plan, stages };
}

/** Creates one task per stage. The plan's stages already have their task names; `path` is the plan's path in Pangu. */
export function tasksOfStages(plan: QueryPlan, path: string, task: Task): Task[] {
  const { stages } = plan;
  const { labels, resources, when } = task;
  return stages.map((stage): Task => {
    const from = upstreamStages(stage).map(({ name }) => name);
    const outputs = stages.flatMap((reader) =>
      upstreamStages(reader).flatMap(({ name, by }): OneDestination[] =>
        name === stage.name ? [{ kind: 'shuffle', to: reader.name, by }] : [],
      ),
    );
    const isLast = stage.name === task.name;
    return helperOf(task, {
      name: stage.name,
      program: { kind: 'query', plan: path, stage: stage.name },
      instances: instancesOfStage(plan, stage),
      // Only the last stage uses several threads.
      resources: isLast ? resources : { ...resources, cpu: Math.min(1, resources.cpu) },
      ...(labels && { labels }),
      when,
      inputs: from.length > 0 ? { input: { kind: 'shuffle', from } } : {},
      output: isLast ? task.output : outputs.length === 1 ? outputs[0]! : { kind: 'several', outputs },
    });
  });
}

/** Returns the job with tasks replaced by their stages. `stages` is keyed by the name of the replaced task. */
export function withStages(job: Job, stages: Readonly<Record<string, EncodedTask[]>> = {}): Job {
  const tasks = job.order.flatMap((name) => (Object.hasOwn(stages, name) ? stages[name]!.map(decodeTask) : [job.tasks[name]!]));
  return { ...job, tasks: Object.fromEntries(tasks.map((task) => [task.name, task])), order: tasks.map(({ name }) => name) };
}
