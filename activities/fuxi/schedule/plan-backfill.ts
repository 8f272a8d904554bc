import { activityInfo } from '@temporalio/activity';
import type { Backfill, BackfillPlan, CheckedStep } from '../../../services/fuxi/backfill-contract.ts';
import { withHeartbeats } from '../../heartbeats.ts';

export interface BackfillServices {
  /** `runId` is that of the workflow that asks, whose own dates don't count as running. Failures: InvalidBackfill. */
  planBackfill(request: Backfill, runId: string): Promise<BackfillPlan>;
  /** Says why a repair must not publish this job of a pipeline's steps, if so. */
  findStepRisk(step: CheckedStep): Promise<string | undefined>;
}

/** The activity that decides which jobs a backfill runs for which dates, and in which order. It changes nothing. */
export const createPlanBackfill =
  ({ planBackfill }: BackfillServices) =>
  (request: Backfill): Promise<BackfillPlan> =>
    withHeartbeats(() => planBackfill(request, activityInfo().workflowExecution!.runId));

export const createFindStepRisk =
  ({ findStepRisk }: BackfillServices) =>
  (step: CheckedStep): Promise<string | undefined> =>
    withHeartbeats(() => findStepRisk(step));
