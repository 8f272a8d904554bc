import type { Client } from '@temporalio/client';

/** The project's limits for one history. Temporal's own are 51,200 events and 50 MB, but replay gets slow long before. */
export const HISTORY_EVENTS_MAX = 10_000;
export const HISTORY_BYTES_MAX = 20e6;

/** The most events and the most bytes in the history of a workflow or of one of its children. */
export async function largestHistory(client: Client, workflowId: string): Promise<{ events: number; bytes: number }> {
  const handle = client.workflow.getHandle(workflowId);
  const { events } = await handle.fetchHistory();
  const children = events!.flatMap((event) => event.childWorkflowExecutionStartedEventAttributes?.workflowExecution?.workflowId ?? []);
  const all = await Promise.all([workflowId, ...children].map((id) => client.workflow.getHandle(id).describe()));
  return {
    events: Math.max(...all.map(({ historyLength }) => historyLength)),
    bytes: Math.max(...all.map(({ historySize }) => historySize ?? 0)),
  };
}
