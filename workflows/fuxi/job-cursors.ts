/** The cursors of a job's tasks. They move with its commit, or after its exports. */

import { workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import type { Task } from '../../services/fuxi/core/document/job.ts';
import type { PlannedRun } from '../../services/fuxi/core/job-master/job-run.ts';
import { winningAttempt } from '../../services/fuxi/core/task-master/winners.ts';
import { jobActivities, PLAN_OPTIONS } from './job-activities.ts';
import { taskKindOf } from './kinds/index.ts';

const activities = jobActivities(PLAN_OPTIONS);

export type FinishedCursor = Parameters<Activities['moveCursor']>[0]['cursor'];

export const cursorsOf = (run: PlannedRun): FinishedCursor[] =>
  Object.values(run.linkedJob.tasks).flatMap((task) => taskKindOf(task).cursor?.(run, task) ?? ownCursorOf(run, task) ?? []);

const ownCursorOf = ({ state }: PlannedRun, { name, cursor }: Task): FinishedCursor | undefined =>
  cursor && { ...cursor, task: name, attempt: winningAttempt(state.winners(name), 0) };

export async function moveExportedCursors(run: PlannedRun): Promise<void> {
  for (const cursor of cursorsOf(run).filter(({ isExported }) => isExported))
    await activities.moveCursor.executeWithOptions({ summary: `move the cursor of ${cursor.task}` }, [
      { runId: workflowInfo().runId, publishedBy: run.publication!.runId, cursor },
    ]);
}
