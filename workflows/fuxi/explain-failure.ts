/**
 * One value at a source can change the type of a mirrored column, and so break a query that nobody has changed. The error does not tell whether it
 * has done so. So a task that fails names all such columns of the copies that its rows come from.
 */

import { ApplicationFailure, workflowInfo } from '@temporalio/workflow';
import { sqlTablesOf } from '../../services/fuxi/core/document/inputs.ts';
import type { Task } from '../../services/fuxi/core/document/job.ts';
import type { JobFailure } from '../../services/fuxi/core/job-master/job-failure.ts';
import type { JobRun } from '../../services/fuxi/core/job-master/job-run.ts';
import { rootCauseOf } from '../root-cause.ts';
import { jobActivities } from './job-activities.ts';

const FAILURE_TYPES = ['ProgramFailed', 'InvalidJob'];
const COLUMNS_SHOWN_MAX = 5;

/** A job's failure must not wait long for its explanation. */
const activities = jobActivities({ scheduleToCloseTimeout: '20 seconds', retry: { maximumAttempts: 1 } });

/** The tables of a query are known only when the job is planned. */
const mayReadTables = (task: Task): boolean => task.program.kind === 'sql' || sqlTablesOf(task).length > 0;

/** Never throws. @returns the failure with which the job ends */
export async function explainFailure(run: JobRun, failure: JobFailure): Promise<JobFailure> {
  if (!FAILURE_TYPES.includes(failure.type) || !Object.values(run.linkedJob.tasks).some(mayReadTables)) return failure;
  const sentences = await findInferredTypes(run, failure).catch((): string[] => []);
  if (sentences.length === 0) return failure;
  const lines = sentences.slice(0, COLUMNS_SHOWN_MAX).map((sentence) => `A possible cause: ${sentence}`);
  if (sentences.length > lines.length) lines.push(`Values have decided the types of ${sentences.length - lines.length} more columns`);
  const message = [failure.message, ...lines].join('\n');
  const cause = failure.error as Error;
  const details = (rootCauseOf(cause) as ApplicationFailure).details ?? [];
  return { ...failure, message, error: ApplicationFailure.create({ message, type: failure.type, details, nonRetryable: true, cause }) };
}

function findInferredTypes({ state, signed }: JobRun, failure: JobFailure): Promise<string[]> {
  const mirrors = Object.keys(state.schemaTables.progress().mirrors ?? {}).filter((task) => !state.isPublished && state.isFinished(task));
  const request = { runId: workflowInfo().runId, job: signed, task: state.failedTask ?? failure.task, mirrors };
  return activities.findInferredTypes.executeWithOptions({ summary: 'look for a cause in the types of mirrored columns' }, [request]);
}
