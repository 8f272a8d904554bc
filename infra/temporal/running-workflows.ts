/** Helpers that ask Temporal about workflow runs: which are open, their input and their status. */

import type { Client } from '@temporalio/client';
import { tryOr } from '../../services/base/errors.ts';
import { inputWithWrittenValues } from '../../services/fuxi/core/document/written-values.ts';

/** Temporal visibility query for open workflows. Testing for the status `Running` would miss paused ones. */
export const OPEN_WORKFLOWS_QUERY = 'CloseTime IS NULL';

export const quotedForQuery = (text: string): string => `'${text.replace(/[\\']/g, '\\$&')}'`;

/** The first argument of a run, from its first history event. Undefined if it is not JSON. */
export async function workflowInputOf(
  { workflowService, options }: Client,
  { workflowId, runId }: { workflowId: string; runId: string },
): Promise<unknown> {
  const { history } = await workflowService.getWorkflowExecutionHistory({
    namespace: options.namespace,
    execution: { workflowId, runId },
    maximumPageSize: 1,
  });
  const [input] = history?.events?.[0]?.workflowExecutionStartedEventAttributes?.input?.payloads ?? [];
  const json = Buffer.from(input?.data ?? []).toString();
  return tryOr(() => inputWithWrittenValues(JSON.parse(json), () => json), undefined);
}

export const hasEnded = (status: string | undefined): boolean => status !== 'RUNNING' && status !== 'PAUSED';

/** Current status of a run, such as RUNNING. Undefined if the server no longer knows it, because histories are deleted after some days. */
export async function runStatus(client: Client, workflowId: string, runId?: string): Promise<string | undefined> {
  try {
    return (await client.workflow.getHandle(workflowId, runId).describe()).status.name;
  } catch (error) {
    // Compares the error's name instead of its class, so that this file need not load Temporal's client, which commands load only on demand.
    if ((error as Error).name === 'WorkflowNotFoundError') return undefined;
    throw error;
  }
}

export async function isRunning(client: Client, workflowId: string, runId: string): Promise<boolean> {
  return !hasEnded(await runStatus(client, workflowId, runId));
}
