/** The fields `rebuild` and `acceptRows` of a job, which say what becomes of the rows that its merges keep. */

import { isMerge } from '../../../base/output-mode.ts';
import type { ReportProblem } from '../../../base/problems.ts';
import type { TableDestination } from '../../tables-contract.ts';
import { canRebuild } from '../kinds/program-facts.ts';
import type { UsableDocument } from './document-schema.ts';
import { type Job, ownerOf, type Task } from './job.ts';
import { downstreamOf } from './task-graph.ts';

type MergeFields = Pick<Job, 'rebuild' | 'acceptRows'>;

export function parseMergeFields(document: UsableDocument, tasks: Job['tasks'], refuse: ReportProblem): MergeFields {
  const { rebuild = [], acceptRows = [], selection } = document;
  const mergers = Object.values(tasks).flatMap(({ name, load }) => (isMerge(load) ? ownerOf(name) : []));
  // A document may always have `acceptRows`, also for the tasks that a selection leaves out.
  const accepted = acceptRows.filter((name) => !selection || Object.hasOwn(tasks, name));
  const rebuiltMerges = rebuild.filter((name) => !(Object.hasOwn(tasks, name) && canRebuild(tasks[name]!.program)));
  for (const [field, names] of Object.entries({ rebuild: rebuiltMerges, acceptRows: accepted }))
    for (const name of names.filter((each) => !mergers.includes(each)))
      refuse(field, `"${name}" is no task that merges into a SQL table${mergers.length > 0 ? `; those are ${mergers.join(', ')}` : ''}`);
  return { ...(rebuild.length > 0 && { rebuild }), ...(accepted.length > 0 && { acceptRows: accepted }) };
}

export const isRebuilt = ({ rebuild = [] }: MergeFields, task: string): boolean => rebuild.includes(ownerOf(task));
export const acceptsRows = ({ acceptRows = [] }: MergeFields, task: string): boolean => acceptRows.includes(ownerOf(task));

/** A rebuild replaces the table or partition. The task keeps its `key`, so that its hashes, checks and cursors are those of other runs. */
export const asRebuilt = ({ key: _, ...destination }: TableDestination): TableDestination => destination;

/** All loads of a job, as its commit will do them. */
export const pendingLoadsIn = (job: Job): NonNullable<Task['pendingLoads']> =>
  Object.values(job.tasks).flatMap(({ name, load }) => (load ? { task: name, ...(isRebuilt(job, name) ? asRebuilt(load) : load) } : []));

/** Whether the task has a cursor that must read all rows, because a table is rebuilt from them. @param job linked */
export function rereadsForRebuild(job: Job, name: string): boolean {
  if (!job.rebuild || !job.tasks[name]!.cursor) return false;
  return downstreamOf(job.tasks, name).some((task) => isRebuilt(job, task.name));
}
