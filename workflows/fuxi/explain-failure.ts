/**
 * One value at a source can change the type of a mirrored column, and so break a query that nobody has changed. The error does not tell whether it
 * has done so. So a task that fails names all such columns of the copies that its rows come from.
 */

import { ApplicationFailure, isCancellation, workflowInfo } from '@temporalio/workflow';
import { sqlTablesOf } from '../../services/fuxi/core/document/inputs.ts';
import type { Task } from '../../services/fuxi/core/document/job.ts';
import { rootCauseOf } from '../root-cause.ts';
import { jobActivities } from './job-activities.ts';
import type { JobRun } from './job-run.ts';
import { failedTaskOf } from './task-master-runner.ts';

const FAILURE_TYPES = ['ProgramFailed', 'InvalidJob'];
const COLUMNS_SHOWN_MAX = 5;

/** A job's failure must not wait long for its explanation. */
const activities = jobActivities({ scheduleToCloseTimeout: '20 seconds', retry: { maximumAttempts: 1 } });

/** The tables of a query are known only when the job is planned. */
const mayReadTables = (task: Task): boolean => task.program.kind === 'sql' || sqlTablesOf(task).length > 0;

/** Never throws. @returns the failure with which the job ends */
export async function withOddTypes(run: JobRun, failure: unknown): Promise<unknown> {
  const root = rootCauseOf(failure);
  if (isCancellation(failure) || !(root instanceof ApplicationFailure) || !FAILURE_TYPES.includes(root.type ?? '')) return failure;
  if (!Object.values(run.linkedJob.tasks).some(mayReadTables)) return failure;
  const sentences = await findOddTypes(run, failure).catch((): string[] => []);
  if (sentences.length === 0) return failure;
  const lines = sentences.slice(0, COLUMNS_SHOWN_MAX).map((sentence) => `A possible cause: ${sentence}`);
  if (sentences.length > lines.length) lines.push(`Values have decided the types of ${sentences.length - lines.length} more columns`);
  const message = [root.message, ...lines].join('\n');
  return ApplicationFailure.create({ message, type: root.type!, details: root.details ?? [], nonRetryable: true, cause: failure as Error });
}

function findOddTypes({ state, signed }: JobRun, failure: unknown): Promise<string[]> {
  const mirrors = Object.keys(state.schemaTables.progress().mirrors ?? {}).filter((task) => !state.isPublished && state.isFinished(task));
  const request = { runId: workflowInfo().runId, job: signed, task: state.failedTask ?? failedTaskOf(failure)?.task, mirrors };
  return activities.findOddTypes.executeWithOptions({ summary: 'look for a cause in the types of mirrored columns' }, [request]);
}
