import type { Client } from '@temporalio/client';

/** In queries: workflows that have not ended. Those that were paused in Temporal do not have the status `Running`. */
export const OPEN = 'CloseTime IS NULL';

export const hasEnded = (status: string | undefined): boolean => status !== 'RUNNING' && status !== 'PAUSED';

/** Current status of a run, such as RUNNING. Undefined if the server no longer knows it, because histories are deleted after some days. */
export async function runStatus(client: Client, workflowId: string, runId?: string): Promise<string | undefined> {
  try {
    return (await client.workflow.getHandle(workflowId, runId).describe()).status.name;
  } catch (error) {
    // Compares the name instead of the class, because commands load the client only when they need it.
    if ((error as Error).name === 'WorkflowNotFoundError') return undefined;
    throw error;
  }
}

export async function isRunning(client: Client, workflowId: string, runId: string): Promise<boolean> {
  return !hasEnded(await runStatus(client, workflowId, runId));
}
