import type { Client, WorkflowExecutionDescription } from '@temporalio/client';
import { shellWord } from '../../services/base/shell-words.ts';
import { BACKFILL_TYPES } from '../../services/fuxi/backfill-contract.ts';
import type { JsonObject } from '../../services/fuxi/core/schedule/job-dates.ts';
import { findSchedule, hasSchedule, JOB_WORKFLOW_TYPE, type JobSchedule } from '../temporal/job-schedules.ts';
import { workflowInputOf } from '../temporal/running-workflows.ts';

export const JOB_AND_BACKFILL_TYPES = [JOB_WORKFLOW_TYPE, ...BACKFILL_TYPES];

/** Describes the workflow of a job. Throws, with advice, if the id is unknown or names a schedule or a backfill (a job's runs for past dates). */
export async function requireJob(client: Client, id: string, types = [JOB_WORKFLOW_TYPE]): Promise<WorkflowExecutionDescription> {
  const found = await client.workflow
    .getHandle(id)
    .describe()
    .catch((error: Error) => {
      if (error.name !== 'WorkflowNotFoundError') throw error;
    });
  if (found && types.includes(found.type)) return found;
  if (found && BACKFILL_TYPES.includes(found.type)) throw new Error(`${id} is a backfill; see it with: feitian job watch ${shellWord(id)}`);
  if (await hasSchedule(client, id)) throw new Error(`${id} is a schedule; see its commands with: feitian job schedules --help`);
  throw new Error(`there is no job ${id}; see them with: feitian job list`);
}

export const jobDocumentOf = async (client: Client, run: WorkflowExecutionDescription): Promise<JsonObject> =>
  ((await workflowInputOf(client, run)) ?? {}) as JsonObject;

export async function requireSchedule(client: Client, name: string): Promise<JobSchedule> {
  const found = await findSchedule(client, name);
  if (!found) throw new Error(`there is no schedule of a job ${name}; see them with: feitian job schedules`);
  return found;
}
