import type { WorkflowExecutionDescription } from '@temporalio/client';

/** Operations act on the latest run of an id, and a page may have been open since an earlier one. */
export function assertIsShown({ workflowId, runId }: WorkflowExecutionDescription, shownRunId: string | undefined): void {
  if (runId !== shownRunId) throw new Error(`a later run has the id ${workflowId}; reload the page to find it`);
}
