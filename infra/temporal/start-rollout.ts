import type { Client, WorkflowHandleWithFirstExecutionRunId } from '@temporalio/client';
import type { RolloutDocument } from '../../services/dayu/contract.ts';
import { describeRollout } from '../../services/dayu/core/details.ts';
import { FEITIAN_QUEUE } from '../../services/fuxi/contract.ts';

/** Starts Dayu's rollout workflow. Fails with `WorkflowExecutionAlreadyStartedError` if a rollout with this id is running. */
export const startRollout = (
  client: Client,
  workflowId: string,
  document: RolloutDocument,
): Promise<WorkflowHandleWithFirstExecutionRunId> =>
  client.workflow.start('dayuRollout', {
    taskQueue: FEITIAN_QUEUE,
    workflowId,
    args: [document],
    staticSummary: `${document.application}: ${describeRollout(document)}`,
  });
