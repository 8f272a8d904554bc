/** Collects from a job's plan what lineage records about the tasks that lead to its outputs. */
import type { Job } from './job.ts';
import type { PlannedTask } from './planned-job.ts';
import { whyNeverSkipped } from './skipping.ts';
import { ancestorsOf, predecessorsOf } from './task-graph.ts';

export interface TaskOrigin extends Pick<PlannedTask, 'inputs' | 'programs'> {
  predecessors: string[];
  /** Why the task may depend on more than its inputs. */
  untracked?: string;
}

/** @param writers the tasks that have an output */
export function taskOrigins({ tasks }: Job, planned: Record<string, PlannedTask>, writers: readonly string[]): Record<string, TaskOrigin> {
  const names = new Set(writers.flatMap((name) => [name, ...ancestorsOf(tasks, name)]));
  return Object.fromEntries(
    [...names].map((name) => {
      const { inputs, programs, skipping } = planned[name]!;
      const untracked = inputs ? whyNeverSkipped(tasks[name]!, skipping !== undefined) : 'an older version of Feitian has planned it';
      return [name, { predecessors: predecessorsOf(tasks[name]!), inputs, programs, untracked }];
    }),
  );
}
