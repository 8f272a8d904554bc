import type { Client, WorkflowExecutionDescription } from '@temporalio/client';
import { pausedWorkflow, terminateWorkflow } from '../temporal/paused-work.ts';
import { hasEnded } from '../temporal/running-workflows.ts';
import { JOB_AND_BACKFILL_TYPES, requireJob } from './existing-job.ts';

/** Describes a job or backfill. Throws if it has ended. */
export async function requireOpenJob(client: Client, id: string): Promise<WorkflowExecutionDescription> {
  const run = await requireJob(client, id, JOB_AND_BACKFILL_TYPES);
  if (hasEnded(run.status.name)) throw new Error(`${id} has ended already (${run.status.name.toLowerCase()})`);
  return run;
}

/** A workflow that a restore has paused can't handle a cancellation, so it is terminated. */
export async function cancelJob(client: Client, { workflowId, status }: WorkflowExecutionDescription): Promise<void> {
  const paused = status.name === 'PAUSED' && (await pausedWorkflow(client, workflowId));
  await (paused ? terminateWorkflow(client, paused) : client.workflow.getHandle(workflowId).cancel());
}
