import { createCleanupJob } from './clean-up/cleanup-job.ts';
import { packOverview } from './clean-up/pack-overview.ts';
import { createBeginDatabase } from './duckdb/begin-database.ts';
import { createStageDatabase } from './duckdb/stage-database.ts';
import { createQuerySteps } from './keyed-query/query-steps.ts';
import { withMaskedFailures } from './mask-secrets.ts';
import { createPlanDeferredTask } from './plan/plan-deferred-task.ts';
import { createSizeExtract } from './plan/plan-extract.ts';
import { createPlanFailureTasks, createPlanJob } from './plan/plan-job.ts';
import { createPlanQueries } from './plan/plan-queries.ts';
import { createSizeStage } from './plan/size-stage.ts';
import { createBeginComparison, createFinishComparison } from './publish/compare-table.ts';
import { createFindEmptied } from './publish/find-emptied.ts';
import { createFindOutputWarnings } from './publish/find-output-warnings.ts';
import { createBeginMerge, createFinishLoad } from './publish/load-task-table.ts';
import { createMoveCursor } from './publish/move-cursors.ts';
import { createPrepareLoads } from './publish/prepare-loads.ts';
import { createPublishJob } from './publish/publish-job.ts';
import { createClaimRetry } from './reuse/claim-retry.ts';
import { createIndexOutputs } from './reuse/keep-outputs.ts';
import { createExchange } from './run/exchange.ts';
import { createFindInferredTypes } from './run/find-inferred-types.ts';
import { createMirrorSteps } from './run/mirror-steps.ts';
import { createReadFacts } from './run/read-facts.ts';
import { createReadRows } from './run/read-rows.ts';
import { createCheckAfter } from './schedule/check-after.ts';
import type { ScheduleServices } from './schedule/read-schedule.ts';
import { createScheduleActivities } from './schedule/read-schedule.ts';
import type { FuxiServices } from './services.ts';
import { createHoldTrial } from './trials/hold-trial.ts';
import { createPromotion } from './trials/promote-trial.ts';

function createTaskPlanners(services: FuxiServices) {
  const planDeferredTask = withMaskedFailures(services, createPlanDeferredTask(services), ({ secrets }) => secrets);
  return { planDeferredTask, planQueries: createPlanQueries(services, planDeferredTask) };
}

/** The activities of the workflows `fuxiJob` and `fuxiTask`. */
export const createJobActivities = (services: FuxiServices & ScheduleServices) => ({
  ...createScheduleActivities(services),
  claimRetry: createClaimRetry(services),
  checkAfter: createCheckAfter(services),
  ...createPromotion(services),
  planJob: createPlanJob(services),
  ...createTaskPlanners(services),
  ...createQuerySteps(services),
  planFailureTasks: createPlanFailureTasks(services),
  sizeStage: createSizeStage(services),
  sizeExtract: createSizeExtract(services),
  ...createMirrorSteps(services),
  beginDatabase: createBeginDatabase(services),
  stageDatabase: createStageDatabase(services),
  findInferredTypes: createFindInferredTypes(services),
  readFacts: createReadFacts(services),
  exchange: createExchange(services),
  // The same, under the names that the Web UI shows (workflows/fuxi/short-steps.ts).
  requestContainers: createExchange(services),
  returnContainers: createExchange(services),
  readRows: withMaskedFailures(services, createReadRows(services), ({ secrets }) => secrets),
  findOutputWarnings: createFindOutputWarnings(services),
  prepareLoads: withMaskedFailures(services, createPrepareLoads(services), (loads) => loads[0]!.table.secrets),
  beginMerge: createBeginMerge(services),
  finishLoad: createFinishLoad(services),
  beginComparison: createBeginComparison(services),
  finishComparison: createFinishComparison(services),
  indexOutputs: createIndexOutputs(services),
  findEmptied: createFindEmptied(services),
  holdTrial: createHoldTrial(services),
  publishJob: createPublishJob(services),
  moveCursor: createMoveCursor(services),
  cleanupJob: createCleanupJob(services),
  packOverview,
});
