/** Runs the tasks with `when`: those that follow the publication of a job's outputs, and those that follow its failure. */

import { isCancellation, workflowInfo } from '@temporalio/workflow';
import { ownerOf, type Task } from '../../services/fuxi/core/document/job.ts';
import { rootCauseOf } from '../root-cause.ts';
import { jobActivities } from './job-activities.ts';
import { cursorsOf, moveExportedCursors } from './job-cursors.ts';
import { type JobRun, PLAN_OPTIONS } from './job-run.ts';
import { TASK_KINDS } from './kinds/index.ts';
import { runTasks } from './run-tasks.ts';
import { failedTaskOf } from './task-master-runner.ts';
import type { TaskMasters } from './task-masters.ts';

const activities = jobActivities(PLAN_OPTIONS);

/** Maximum length of the failure message that a program gets in its environment. */
const FAILURE_TEXT_MAX = 8_192;

export const hasTasksFor = (run: JobRun, when: NonNullable<Task['when']>): boolean =>
  !run.state.isTrial && Object.values(run.job.tasks).some((task) => task.when === when);

export async function runAfterPublishing(run: JobRun, masters: TaskMasters): Promise<void> {
  // FuxiMaster looks for the TaskMasters of jobs in this phase when it restarts.
  run.enter('running');
  for (const kind of TASK_KINDS) if (kind.afterPublishing) await kind.afterPublishing(run, masters);
  await runTasks(run, masters, 'published');
  if (cursorsOf(run).length > 0) await moveExportedCursors(run);
}

/** Never throws, because the job reports its first failure. A failure of these tasks becomes a note. */
export async function runOnFailure(run: JobRun, masters: TaskMasters, failure: unknown): Promise<void> {
  const message = rootCauseOf(failure).message.replaceAll('\0', '').slice(0, FAILURE_TEXT_MAX);
  const failedTask = failedTaskOf(failure)?.task ?? '';
  run.failureVariables = { FEITIAN_FAILURE: message, FEITIAN_FAILED_TASK: ownerOf(failedTask) };
  masters.releaseContainers();
  try {
    const request = { runId: workflowInfo().runId, job: run.signed };
    if (!run.planned)
      run.usePlan(await activities.planFailureTasks.executeWithOptions({ summary: 'plan the tasks that run on failure' }, [request]));
    run.enter('running');
    await runTasks(run, masters, 'failed');
  } catch (error) {
    const reason = isCancellation(error) ? 'the job was cancelled' : rootCauseOf(error).message.split('\n', 1)[0];
    run.state.endNotes.push(`the tasks with "when: failed" did not succeed: ${reason}`);
  }
}
