import { randomBytes } from 'node:crypto';
import type { Client, WorkflowHandleWithFirstExecutionRunId, WorkflowStartOptions } from '@temporalio/client';
import { FEITIAN_QUEUE } from '../../services/fuxi/contract.ts';

/** An id that people can type, such as `drain-node-4-1a2b3c`. */
export const shortId = (...words: string[]): string => [...words, randomBytes(3).toString('hex')].join('-');

export function startWorkflow(
  client: Client,
  type: string,
  workflowId: string,
  document: unknown,
  options: Partial<WorkflowStartOptions> = {},
): Promise<WorkflowHandleWithFirstExecutionRunId> {
  return client.workflow.start(type, { taskQueue: FEITIAN_QUEUE, workflowId, args: [document], staticSummary: workflowId, ...options });
}
