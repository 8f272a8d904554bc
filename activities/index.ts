import type { NodeCapabilities } from '../services/ecs/keeper-contract.ts';
import { withVersionedNames } from '../services/fuxi/activities-contract.ts';
import { createPlanBuild } from './ace/plan-build.ts';
import { createPlanCron } from './ace/plan-cron.ts';
import { createMeasureBuild, createRegisterBuild } from './ace/register-build.ts';
import { createPlanRelease } from './ace/release-app.ts';
import type { AceServices } from './ace/services.ts';
import { createBeginBackup } from './backup/begin-backup.ts';
import { createEndBackup } from './backup/end-backup.ts';
import { createHoldDeletions } from './backup/hold-deletions.ts';
import { createReportBackup } from './backup/report-backup.ts';
import { createSaveChunks } from './backup/save-chunks.ts';
import { createSaveParts } from './backup/save-parts.ts';
import type { BackupServices } from './backup/services.ts';
import { createAddNode } from './dayu/add-node.ts';
import { createApplicationsOn } from './dayu/applications-on.ts';
import { createAwaitNode, createAwaitNodeGone } from './dayu/await-node.ts';
import { createBeginRemoval } from './dayu/begin-removal.ts';
import { createBeginRollout } from './dayu/begin-rollout.ts';
import { createBeginShrink } from './dayu/begin-shrink.ts';
import { createCheckExpand } from './dayu/check-expand.ts';
import type { createDeploy } from './dayu/deploy.ts';
import { createEndRollout } from './dayu/end-rollout.ts';
import { createEndShrink } from './dayu/end-shrink.ts';
import { createForgetNode } from './dayu/forget-node.ts';
import { createIsNodeLost } from './dayu/is-node-lost.ts';
import type { createLeaveTubo } from './dayu/leave-tubo.ts';
import { createMendReplicas } from './dayu/mend-replicas.ts';
import { createBalanceNode, createDrainNode } from './dayu/move-replicas.ts';
import type { NodeServices } from './dayu/node-services.ts';
import type { createObserve } from './dayu/observe.ts';
import { createPlace } from './dayu/place.ts';
import { createReassignInstances } from './dayu/reassign-instances.ts';
import { createRegisterSource, type ReleaseServices } from './dayu/register-source.ts';
import type { createRemoveApplication } from './dayu/remove-application.ts';
import { createRemoveNode } from './dayu/remove-node.ts';
import type { DayuServices } from './dayu/services.ts';
import { createSetDraining } from './dayu/set-draining.ts';
import { createSplitRequests } from './dayu/split-requests.ts';
import { createEcsActivities } from './ecs/index.ts';
import type { EcsServices } from './ecs/services.ts';
import { createRecordJob } from './fuxi/clean-up/record-job.ts';
import { createJobActivities } from './fuxi/job-activities.ts';
import type { RerunServices } from './fuxi/plan/prepare-rerun.ts';
import { createSelectPart } from './fuxi/plan/select-part.ts';
import { createReadStates, type StatesServices } from './fuxi/repair/read-states.ts';
import { createForecastJob } from './fuxi/reuse/forecast-job.ts';
import type { createResumeBatch, createRunBatch } from './fuxi/run/run-batch.ts';
import type { ApplyServices } from './fuxi/schedule/apply.ts';
import { createApplyActivities } from './fuxi/schedule/apply.ts';
import { type BackfillServices, createFindStepRisk, createPlanBackfill } from './fuxi/schedule/plan-backfill.ts';
import type { ScheduleServices } from './fuxi/schedule/read-schedule.ts';
import { createTriggerActivities } from './fuxi/schedule/watch-inputs.ts';
import type { FuxiServices } from './fuxi/services.ts';
import { createPlanFetch } from './fuxi/sources/plan-fetch.ts';
import type { SourceServices } from './fuxi/sources/services.ts';
import { createRemoveFetched, createTakeFetched } from './fuxi/sources/take-fetched.ts';
import { createFindLastRunId } from './fuxi/trials/find-last-run.ts';
import { createPlanDiff } from './fuxi/trials/plan-diff.ts';
import { createUndo } from './fuxi/trials/undo-run.ts';
import { createUpgradeActivities } from './hosts/index.ts';
import type { UpgradeServices } from './hosts/services.ts';
import { createCompactTable } from './odps/compact-table.ts';
import { createPlanQuery } from './odps/plan-query.ts';
import { createPurge, type PurgeServices } from './odps/purge.ts';
import type { OdpsServices } from './odps/services.ts';
import { createOssStep } from './oss/oss-step.ts';
import type { OssServices } from './oss/services.ts';
import { createOtsSteps, type OtsServices } from './ots/steps.ts';
import { createAutoBalanceStep } from './pangu/auto-balance-step.ts';
import { createBalanceStep } from './pangu/balance-step.ts';
import { createClaimRepair } from './pangu/claim-repair.ts';
import { createDrainStep } from './pangu/drain-step.ts';
import { createPlanAutoBalance } from './pangu/plan-auto-balance.ts';
import { createPlanWork } from './pangu/plan-work.ts';
import { createRepairStep } from './pangu/repair-step.ts';
import type { AutoBalanceServices } from './pangu/services.ts';
import { createRdsActivities } from './rds/index.ts';
import type { createPrepareDatabaseNode, createRejectedDatabaseParameters } from './rds/prepare-node.ts';
import type { RdsServices } from './rds/services.ts';
import { createRemedyActivities, type RemedyServices } from './shennong/remedy.ts';

/** Activities on the task queue `feitian`. Any worker can run them. */
export function createActivities(
  services: FuxiServices &
    ScheduleServices &
    SourceServices &
    BackfillServices &
    ApplyServices &
    StatesServices &
    RerunServices &
    DayuServices &
    ReleaseServices &
    NodeServices &
    AutoBalanceServices &
    BackupServices &
    OssServices &
    OtsServices &
    AceServices &
    OdpsServices &
    PurgeServices &
    RdsServices &
    EcsServices &
    RemedyServices &
    UpgradeServices,
  jobActivities = createJobActivities(services),
) {
  return {
    ...withVersionedNames(jobActivities),
    // The worker holds it back until the wait is over (infra/worker/background/watch-upgrade.ts).
    awaitUpgrade: async (): Promise<void> => {},
    planFetch: createPlanFetch(services),
    takeFetched: createTakeFetched(services),
    removeFetched: createRemoveFetched(services),
    forecastJob: createForecastJob(services),
    planBackfill: createPlanBackfill(services),
    findStepRisk: createFindStepRisk(services),
    ...createApplyActivities(services),
    readStates: createReadStates(services),
    prepareRerun: services.prepareRerun,
    selectPart: createSelectPart(services),
    planDiff: createPlanDiff(services),
    findLastRunId: createFindLastRunId(services),
    ...createUndo(services),
    ...createPurge(services),
    recordJob: createRecordJob(services),
    ...createTriggerActivities(services),
    checkExpand: createCheckExpand(services),
    applicationsOn: createApplicationsOn(services),
    addNode: createAddNode(services),
    awaitNode: createAwaitNode(services),
    balanceNode: createBalanceNode(services),
    beginShrink: createBeginShrink(services),
    setDraining: createSetDraining(services),
    drainNode: createDrainNode(services),
    removeNode: createRemoveNode(services),
    awaitNodeGone: createAwaitNodeGone(services),
    forgetNode: createForgetNode(services),
    mendReplicas: createMendReplicas(services),
    endShrink: createEndShrink(services),
    beginRemoval: createBeginRemoval(services),
    registerSource: createRegisterSource(services),
    beginRollout: createBeginRollout(services),
    place: createPlace(services),
    isNodeLost: createIsNodeLost(services),
    reassignInstances: createReassignInstances(services),
    splitRequests: createSplitRequests(services),
    endRollout: createEndRollout(services),
    planWork: createPlanWork(services),
    claimRepair: createClaimRepair(services),
    repairStep: createRepairStep(services),
    balanceStep: createBalanceStep(services),
    planAutoBalance: createPlanAutoBalance(services),
    autoBalanceStep: createAutoBalanceStep(services),
    drainStep: createDrainStep(services),
    beginBackup: createBeginBackup(services),
    saveParts: createSaveParts(services),
    saveChunks: createSaveChunks(services),
    holdDeletions: createHoldDeletions(services),
    endBackup: createEndBackup(services),
    reportBackup: createReportBackup(services),
    planCron: createPlanCron(services),
    planBuild: createPlanBuild(services),
    measureBuild: createMeasureBuild(services),
    registerBuild: createRegisterBuild(services),
    planRelease: createPlanRelease(services),
    ossStep: createOssStep(services),
    ...createOtsSteps(services),
    compactTable: createCompactTable(services),
    planQuery: createPlanQuery(services),
    ...createRdsActivities(services),
    ...createEcsActivities(services),
    ...createRemedyActivities(services),
    ...createUpgradeActivities(services),
  };
}
export type Activities = ReturnType<typeof createActivities>;

/** Activities on the task queue `tubo:<node>`. They run on that node. */
export interface NodeActivities {
  runBatch: ReturnType<typeof createRunBatch>;
  resumeBatch: ReturnType<typeof createResumeBatch>;
  leaveTubo: ReturnType<typeof createLeaveTubo>;
  deploy: ReturnType<typeof createDeploy>;
  removeApplication: ReturnType<typeof createRemoveApplication>;
  observe: ReturnType<typeof createObserve>;
  prepareDatabaseNode: ReturnType<typeof createPrepareDatabaseNode>;
  rejectedDatabaseParameters: ReturnType<typeof createRejectedDatabaseParameters>;
  /** Detects which kinds of ECS guests this node can run. */
  probeMachineNode(): Promise<NodeCapabilities>;
  /** Deletes logs that have not been written to for `olderThanMs`. @returns the number of bytes deleted */
  cleanLogs(request: { olderThanMs: number }): Promise<number>;
}
