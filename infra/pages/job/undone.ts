import type { Client, WorkflowExecutionDescription } from '@temporalio/client';
import { FUXI_UNDO, type UndoResult } from '../../../services/fuxi/trials-contract.ts';
import { quotedForQuery } from '../../temporal/running-workflows.ts';

/** When a command or a button has undone this run. The ids of their workflows begin with the job's. */
export async function undoneAtMs(client: Client, { workflowId, runId }: WorkflowExecutionDescription): Promise<number | undefined> {
  const query = `WorkflowType = '${FUXI_UNDO}' AND ExecutionStatus = 'Completed' AND WorkflowId STARTS_WITH ${quotedForQuery(`${workflowId}.`)}`;
  for await (const undo of client.workflow.list({ query })) {
    const result: UndoResult = await client.workflow.getHandle(undo.workflowId, undo.runId).result();
    if (result.runId === runId && !result.isPreview) return undo.closeTime!.getTime();
  }
  return undefined;
}
