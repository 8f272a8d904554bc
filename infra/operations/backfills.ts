/** Plans and starts backfills and repairs. */

import { ApplicationFailure, type Client, type WorkflowHandleWithFirstExecutionRunId } from '@temporalio/client';
import { shellWord } from '../../services/base/shell-words.ts';
import { type Backfill, type BackfillPlan, FUXI_BACKFILL_PLAN } from '../../services/fuxi/backfill-contract.ts';
import { explainFailure } from '../temporal/failure.ts';
import { shortId, startWorkflow } from '../temporal/start-workflow.ts';
import { workflowSummary } from '../temporal/workflow-summary.ts';
import { UsageError } from '../terminal/action.ts';

export async function requestPlan(client: Client, request: Backfill): Promise<BackfillPlan> {
  const { name } = request.job;
  const handle = await startWorkflow(client, FUXI_BACKFILL_PLAN, shortId('plan-backfill', name), request, {
    staticSummary: workflowSummary(FUXI_BACKFILL_PLAN, name),
  });
  return handle.result().catch((error: Error) => {
    const isUsage = error.cause instanceof ApplicationFailure && error.cause.type === 'InvalidBackfill';
    throw new (isUsage ? UsageError : Error)(explainFailure(error).message);
  });
}

/** A schedule's backfills share one id, because two at a time would break both the order and the concurrency limit. */
export const backfillId = (name: string): string => `backfill-${name}`;

export function startAlone(
  client: Client,
  type: string,
  name: string,
  input: object,
  memo = {},
): Promise<WorkflowHandleWithFirstExecutionRunId> {
  const id = backfillId(name);
  return startWorkflow(client, type, id, input, { memo, staticSummary: `run ${name} for past dates` }).catch((error: Error) => {
    if (error.name !== 'WorkflowExecutionAlreadyStartedError') throw error;
    throw new Error(`a backfill of ${name} is running; wait for it with: feitian job watch ${shellWord(id)}`, { cause: error });
  });
}
