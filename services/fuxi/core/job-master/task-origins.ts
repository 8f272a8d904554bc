/** Collects from a job's plan what lineage records about its tasks. */

import type { Problem } from '../../../base/problems.ts';
import { sqlTablesOf } from '../document/inputs.ts';
import type { Job } from '../document/job.ts';
import { publishedOutput } from '../document/job.ts';
import type { JobOrigin } from '../document/origin.ts';
import { ancestorsOf, predecessorsOf, sourcesOf } from '../document/task-graph.ts';
import { databaseReadOf, readsDatabase } from '../kinds/program-facts.ts';
import type { FinishedTasks, PlannedTask, TaskOutcome } from '../plan/planned-job.ts';
import { whyUnrepeatable } from '../reuse/skipping.ts';

export interface TaskOrigin extends Pick<PlannedTask, 'inputs' | 'programs'>, Pick<TaskOutcome, 'used'> {
  predecessors: string[];
  /** The predecessors whose data it reads, and the tables that it reads of those that are mirrors. Workflows before 0.4 send neither. */
  sources?: string[];
  copies?: string[] | undefined;
  description?: string | undefined;
  /** Why another run on the same inputs could give another output. */
  untracked?: string;
}

/** Leaves out the tasks that are not planned yet, and those with `when`. */
export function taskOrigins(
  { tasks, valuesFrom, quotaGroup }: Job,
  { planned, done }: Pick<FinishedTasks, 'planned' | 'done'>,
  descriptions: JobOrigin['descriptions'] = {},
): Record<string, TaskOrigin> {
  const whyUntracked = (name: string): string | undefined => {
    const { inputs, skipping } = planned[name]!;
    if (!inputs) return 'an older version of Feitian has planned it';
    const failed = done[name]?.failed;
    if (failed)
      return `some of its ${failed.every(({ rejected }) => rejected) ? 'rows or files' : 'instances'} have failed, as "mayFail" allows`;
    if (valuesFrom === 'many')
      return 'its pipeline has read values from too many tables to record them, or has gone on after a terminated step';
    // A database is an input of its own, and counts as of the time of its snapshot.
    return readsDatabase(tasks[name]!.program) ? undefined : whyUnrepeatable(tasks[name]!, skipping !== undefined);
  };
  const names = Object.keys(tasks).filter((name) => !tasks[name]!.when && planned[name] && !planned[name].isDeferred);
  return Object.fromEntries(
    names.map((name) => {
      const { program } = tasks[name]!;
      const { programs } = planned[name]!;
      const read = databaseReadOf(program);
      const inputs = read
        ? [{ source: { pattern: databasePath(quotaGroup, read.connection, read.source) }, files: [] }]
        : planned[name]!.inputs;
      return [
        name,
        {
          predecessors: predecessorsOf(tasks[name]!),
          sources: sourcesOf(tasks[name]!),
          copies: tasks[name]!.mirrors && sqlTablesOf(tasks[name]!).map(([, { sqlTable }]) => sqlTable),
          description: descriptions[name],
          inputs,
          programs,
          used: done[name]?.used,
          untracked: whyUntracked(name),
        },
      ];
    }),
  );
}

export const databasePath = (group: string, connection: string, source: string): string =>
  `database://${connection}@${encodeURIComponent(group)}/${source}`;

/** The record of an output lists all tasks before it. This many entries take about half of what one commit can carry. */
const RECORDED_TASKS_MAX = 200_000;

export function lineageProblems({ tasks }: Job): Problem[] {
  let recorded = 0;
  for (const task of Object.values(tasks)) {
    if (task.load ?? publishedOutput(task)) recorded += ancestorsOf(tasks, task.name).size;
    if (recorded > RECORDED_TASKS_MAX)
      return [
        {
          path: 'tasks',
          message: `form such long chains that the lineage of their outputs would list more than ${RECORDED_TASKS_MAX} tasks; give fewer of them an "output", or divide the job`,
        },
      ];
  }
  return [];
}
