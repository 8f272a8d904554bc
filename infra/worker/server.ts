import { join } from 'node:path';
import type { ActivityInterceptorsFactory, PatchActivationCallback } from '@temporalio/worker';
import { type InjectedSinks, type NativeConnection, Worker } from '@temporalio/worker';
import { activityCaller } from '../../activities/caller.ts';
import { createJobActivities } from '../../activities/fuxi/job-activities.ts';
import { planBackfill } from '../../activities/fuxi/repair/plan-backfill.ts';
import { findStepRisk } from '../../activities/fuxi/repair/step-risk.ts';
import { createActivities } from '../../activities/index.ts';
import { findRights, keyOfOwner } from '../../services/access-keys/client.ts';
import { type Database, openDatabase } from '../../services/base/database.ts';
import { createLogger } from '../../services/base/log.ts';
import { PAGES_ROUTE } from '../../services/base/page-links.ts';
import { outsideObjectsClient } from '../../services/connections/client.ts';
import { connectObjects } from '../../services/datasets/files/object-files.ts';
import { SharedFiles } from '../../services/datasets/files/shared-files.ts';
import { dayuAgentService } from '../../services/dayu/agent-contract.ts';
import { DAYU_AGENT_SERVICE, DAYU_MASTER_SERVICE } from '../../services/dayu/contract.ts';
import { dayuMasterService } from '../../services/dayu/master-contract.ts';
import type { BatchSinks } from '../../services/fuxi/attempt-contract.ts';
import { FEITIAN_QUEUE, FUXI_MASTER_SERVICE, TUBO_SERVICE } from '../../services/fuxi/contract.ts';
import { imagesService } from '../../services/fuxi/images-contract.ts';
import { fuxiMasterService } from '../../services/fuxi/master-contract.ts';
import { createSqlPlanner } from '../../services/fuxi/sql/plan-sql.ts';
import { createFindAppendTimes } from '../../services/lineage/append-times.ts';
import { lineageClient } from '../../services/lineage/client.ts';
import { localLineage } from '../../services/lineage/local-reader.ts';
import { createRunLog } from '../../services/lineage/runs.ts';
import { createFindUnchangedLoad } from '../../services/lineage/unchanged-load.ts';
import { joinCluster } from '../../services/nuwa/client.ts';
import { createKeyChecker, createSqlTables, createTaskCutter, findSentArchives, nameJobTables } from '../../services/odps/client.ts';
import { ODPS_SERVICE, odpsService } from '../../services/odps/contract.ts';
import { OSS_SERVICE } from '../../services/oss/contract.ts';
import { ossFilesService } from '../../services/oss/files-contract.ts';
import { ossWorkService } from '../../services/oss/work-contract.ts';
import { OTS_SERVICE } from '../../services/ots/contract.ts';
import { otsWorkService } from '../../services/ots/work-contract.ts';
import { createPangu } from '../../services/pangu/client.ts';
import { MASTER_SERVICE, masterService } from '../../services/pangu/master-contract.ts';
import type { RoleConfig, RunningRole } from '../../services/roles/config-contract.ts';
import { connectSecrets } from '../../services/secrets/client.ts';
import { SHENNONG_SERVICE, shennongService } from '../../services/shennong/contract.ts';
import { flushDatabaseWal } from '../backup/database-logs.ts';
import { withClonedDisks } from '../backup/guest-disks.ts';
import { startReportingBackups } from '../backup/report-backups.ts';
import { createBackupSources } from '../backup/sources.ts';
import { launcherProcesses } from '../cluster/launcher-processes.ts';
import { readHost } from '../directory/host-file.ts';
import type { KeySources } from '../gate/authors.ts';
import { checkStamp } from '../gate/check-stamp.ts';
import { agentProcesses } from '../hosts/status/agent-processes.ts';
import { createPurger } from '../kept/purge.ts';
import { createLastReleaseActivities } from '../last-release/activities.ts';
import { startDeletingDeployments } from '../pipelines/delete-deployments.ts';
import { storageWithBuckets } from '../roles/lineage-buckets.ts';
import { lineageStorage } from '../roles/lineage-storage.ts';
import type { WorkerSources } from '../roles/repair-sources.ts';
import { plannerSources } from '../roles/repair-sources.ts';
import { connectClient } from '../temporal/connect.ts';
import { connectWorker } from '../temporal/connect-worker.ts';
import type { Author } from '../temporal/gate-contract.ts';
import { LARGE_PAYLOADS } from '../temporal/large-payloads.ts';
import { runUntilStopped } from '../temporal/run-worker.ts';
import { isRunning, runStatus } from '../temporal/running-workflows.ts';
import { prepareRuntime } from '../temporal/runtime.ts';
import { readScheduleFields } from '../temporal/schedule-fields.ts';
import { traceActivities } from '../temporal/trace.ts';
import { withPagesUrl, workflowBundle } from '../temporal/workflow-bundle.ts';
import { VERSION } from '../version.ts';
import { startCleaningEndedJobs } from './background/clean-ended-jobs.ts';
import { startCleaningKeptData } from './background/clean-kept-data.ts';
import { startCleaningLibraries } from './background/clean-libraries.ts';
import { startCleaningSentPrograms } from './background/clean-sent-programs.ts';
import { startCleaningStepTables } from './background/clean-step-tables.ts';
import { startDailyOssWork } from './background/daily-oss-work.ts';
import { startForgettingRemovedHosts } from './background/forget-removed-hosts.ts';
import { startDatabaseMaintenance } from './background/maintain-databases.ts';
import { startGuestMaintenance } from './background/maintain-guests.ts';
import { startRegisteringWaitsFor } from './background/register-waits-for.ts';
import { startRemedies } from './background/start-remedies.ts';
import { startWatchingInputs } from './background/watch-inputs.ts';
import { holdJobActivities, startWatchingUpgrade } from './background/watch-upgrade.ts';
import { batchSinks } from './batch-sinks.ts';
import { createHostNodeProvider, createNodeProvider } from './node-provider.ts';
import { createOtherRuns } from './other-runs.ts';
import { createRepositories } from './repositories.ts';
import { createPrepareRerun } from './reruns.ts';
import { shortHeartbeats } from './short-heartbeats.ts';
import { createStateSources } from './states.ts';
import { hasOtherStorageWork } from './storage-work.ts';
import { startWantedBalances } from './wanted-balances.ts';
import { startWantedRepairs } from './wanted-repairs.ts';

/**
 * The role `worker`: runs the workflows and all activities that are not bound to a node. Any number of workers can run in parallel. `ossWork` and
 * `otsWork` run the steps of long OSS and OTS work; `cutTask` splits a task's SQL into stages; `submitters` and `pushers` verify the signatures of
 * jobs and of `app push`; `supervised` finds and kills the processes of a local cluster.
 */
export async function start(config: RoleConfig): Promise<RunningRole> {
  if (!config.temporal) throw new Error('the role worker needs a Temporal server: set TEMPORAL_ADDRESS');
  const { cluster, temporal } = config;
  const log = createLogger({ role: 'worker' });
  await prepareRuntime(log);
  const [clusterConnection, bundle, connection, client] = await Promise.all([
    joinCluster({ cluster, nuwa: config.nuwa, creator: 'worker', identity: config.identity, log }),
    workflowBundle(log),
    connectWorker(temporal),
    connectClient(temporal),
  ]);
  const pangu = createPangu({ cluster, kuafu: clusterConnection.kuafu, nuwa: clusterConnection.nuwa, log });
  const fuxiMaster = clusterConnection.kuafu.service(fuxiMasterService, `nuwa://${cluster}/${FUXI_MASTER_SERVICE}/`);
  const host = process.env.FEITIAN_DIR && readHost(process.env.FEITIAN_DIR);
  const nodeServices = {
    panguMaster: clusterConnection.kuafu.service(masterService, `nuwa://${cluster}/${MASTER_SERVICE}/`),
    nuwa: clusterConnection.nuwa,
    nodeProvider: host ? createHostNodeProvider(clusterConnection.nuwa) : createNodeProvider(process.env.FEITIAN_DIR),
    isRunning: (workflowId: string, runId: string) => isRunning(client, workflowId, runId),
    hasOtherStorageWork: (ownWorkflowId: string) => hasOtherStorageWork(client, ownWorkflowId),
  };
  const backupSources = createBackupSources({
    cluster,
    dir: process.env.FEITIAN_DIR,
    databaseUrl: config.databaseUrl,
    kuafu: clusterConnection.kuafu,
    nuwa: config.nuwa,
    scratch: config.dataDir,
  });
  if (config.requireSubmitter && !config.guard) throw new Error('--require-submitter needs keys, so it cannot be combined with --insecure');
  // In a secure cluster, the gate proves who submits.
  const submitters = config.requireSubmitter && !config.isSecure ? { guard: config.guard!, cluster } : undefined;
  const ossWork = clusterConnection.kuafu.service(ossWorkService, `nuwa://${cluster}/${OSS_SERVICE}/`);
  const dayuMaster = clusterConnection.kuafu.service(dayuMasterService, `nuwa://${cluster}/${DAYU_MASTER_SERVICE}/`);
  const shennong = clusterConnection.kuafu.service(shennongService, `nuwa://${cluster}/${SHENNONG_SERVICE}/`);
  const sharedDirectories = config.sharedDirectories ?? [];
  const outsideObjects = outsideObjectsClient(clusterConnection.kuafu, cluster);
  const storage = { pangu, objects: async () => connectObjects(clusterConnection.kuafu, cluster, outsideObjects) };
  const database = config.databaseUrl === undefined ? undefined : openDatabase(config.databaseUrl, { connectionsMax: 2 });
  // Reading lineage can take long, and must not hold up the planning of jobs.
  const lineageDatabase = database && openDatabase(config.databaseUrl!, { connectionsMax: 1 });
  const lineage = lineageDatabase
    ? localLineage(lineageDatabase.db, storageWithBuckets(outsideObjects), cluster)
    : lineageClient(clusterConnection.kuafu, cluster);
  const sourcesOf = (author?: Author): WorkerSources => plannerSources(services, { client, shennong, lineage }, author);
  const services: Parameters<typeof createActivities>[0] = {
    cluster,
    version: VERSION,
    owners: config.guard?.owners,
    pangu,
    sharedFiles: new SharedFiles(sharedDirectories),
    sql: createSqlPlanner(storage, sharedDirectories, nameJobTables, findSentArchives),
    secrets: connectSecrets(clusterConnection.kuafu, cluster),
    cutTask: createTaskCutter(storage, sharedDirectories),
    checkKey: createKeyChecker(),
    sqlTables: createSqlTables({ db: database?.db, pangu, dataDir: join(config.dataDir, 'loads') }),
    otherRuns: database && createOtherRuns(client, database.db, cluster),
    runLog: database && createRunLog(database.db),
    purger: lineageDatabase && (() => createPurger({ ...services, ...clusterConnection, cluster, db: lineageDatabase.db })),
    findAppendTimes: createFindAppendTimes(database?.db),
    findUnchangedLoad: createFindUnchangedLoad(database?.db, lineageStorage),
    fuxiMaster,
    dayuMaster,
    dayuAgent: (node) => clusterConnection.kuafu.service(dayuAgentService, `nuwa://${cluster}/${DAYU_AGENT_SERVICE}/${node}`),
    ossFiles: clusterConnection.kuafu.service(ossFilesService, `nuwa://${cluster}/${OSS_SERVICE}/`),
    outsideObjects,
    images: clusterConnection.kuafu.service(imagesService, `nuwa://${cluster}/${TUBO_SERVICE}/`, {
      elsewhere: ['Unimplemented', 'NoSandbox'],
    }),
    ossWork,
    otsWork: clusterConnection.kuafu.service(otsWorkService, `nuwa://${cluster}/${OTS_SERVICE}/`),
    odps: clusterConnection.kuafu.service(odpsService, `nuwa://${cluster}/${ODPS_SERVICE}/`),
    shennong,
    schedules: {
      fieldsOf: (scheduleId, timezone) => readScheduleFields(client, scheduleId, timezone),
      hasStarted: async (workflowId) => (await runStatus(client, workflowId)) !== undefined,
    },
    planBackfill: (request, runId) => planBackfill(sourcesOf(activityCaller() as Author | undefined), request, runId),
    stateSources: createStateSources(() => ({
      cluster,
      services,
      client,
      shennong,
      db: lineageDatabase?.db,
      storage: storageWithBuckets(outsideObjects),
    })),
    prepareRerun: createPrepareRerun(client),
    findStepRisk: (step) => findStepRisk(sourcesOf(), step),
    repositories: createRepositories(() => ({
      services,
      client,
      shennong,
      keys,
      audit: config.audit,
      pagesUrl,
      lineage,
      db: lineageDatabase?.db,
      storage: storageWithBuckets(outsideObjects),
    })),
    supervised: host ? agentProcesses(clusterConnection) : launcherProcesses(process.env.FEITIAN_DIR),
    backupSources,
    flushDatabaseLogs: () => flushDatabaseWal({ ...clusterConnection, log }),
    withClonedDisks: (set, readTables) => withClonedDisks({ ...clusterConnection, pangu, log }, set, readTables),
    kuafu: clusterConnection.kuafu,
    nuwaServers: config.nuwa,
    ...nodeServices,
    ...(submitters ? { submitters } : {}),
    ...(config.guard ? { pushers: { guard: config.guard, cluster } } : {}),
    ...(submitters && config.identity ? { jobSigner: config.identity } : {}),
  };
  const keyStore = (): Database => {
    if (!database) throw new Error('this worker cannot check access keys: set FEITIAN_DATABASE_URL');
    return database.db;
  };
  const keys: KeySources = {
    ...config,
    owners: config.guard?.owners,
    findRights: (accessKeyId) => findRights(keyStore(), accessKeyId, config.revocations),
    keyOfUser: (name) => keyOfOwner(keyStore(), name),
  };
  const pagesUrl = (config.settings?.pagesUrl as string | undefined) ?? (config.isSecure ? PAGES_ROUTE : undefined);
  const waitsFor = startRegisteringWaitsFor({ client, log });
  const upgrade = await startWatchingUpgrade({ nuwa: clusterConnection.nuwa, client, log });
  const jobActivities = createJobActivities(services);
  const ofLastRelease = createLastReleaseActivities(services, jobActivities);
  const worker = await createWorker(
    connection,
    temporal.namespace,
    withPagesUrl(bundle, pagesUrl),
    { ...createActivities(services, jobActivities), ...ofLastRelease },
    [holdJobActivities(upgrade.gate), checkStamp(keys)],
    batchSinks(clusterConnection.kuafu, cluster),
    (patch) => waitsFor.allowsPatch(patch) && upgrade.allowsPatch(patch),
  );
  const running = runUntilStopped(worker, log);
  const repairs = startWantedRepairs({ panguMaster: nodeServices.panguMaster, client, log });
  const backups = startReportingBackups({ nuwa: clusterConnection.nuwa, client, log });
  const loops = [
    waitsFor,
    upgrade,
    startDatabaseMaintenance({ nuwa: clusterConnection.nuwa, kuafu: clusterConnection.kuafu, pangu, client, log }),
    startGuestMaintenance({ nuwa: clusterConnection.nuwa, kuafu: clusterConnection.kuafu, dayuMaster, client, log }),
    startForgettingRemovedHosts({ ...clusterConnection, client, log }, nodeServices.panguMaster),
    startWantedBalances({ ...nodeServices, client, log }),
    startRemedies({ shennong, client, log }),
    startDailyOssWork({ ossWork, client, log }),
    startWatchingInputs({ services, lineage, client, log }),
    startCleaningEndedJobs({ pangu, client, log }),
    startCleaningLibraries({ pangu, log }),
    startCleaningKeptData({ ...services, db: lineageDatabase?.db, isLocal: Boolean(process.env.FEITIAN_DIR) && !host, client, log }),
    startCleaningStepTables({ pangu, client, log }),
    startCleaningSentPrograms({ pangu, client, log }),
    startDeletingDeployments({ dayuMaster, client, log }),
  ];

  let stopped: Promise<void> | undefined;
  const stop = async (): Promise<void> => {
    // The SDK handles the signal too, and may have started the shutdown already.
    if (worker.getState() === 'RUNNING') worker.shutdown();
    await running;
    await Promise.all([repairs.stop(), backups.stop(), ...loops.map((loop) => loop.stop())]);
    await pangu.close();
    await Promise.all([database?.close(), lineageDatabase?.close()]);
    await clusterConnection.leave();
    await client.connection.close();
    await connection.close();
  };
  return { stop: () => (stopped ??= stop()) };
}

function createWorker(
  connection: NativeConnection,
  namespace: string,
  workflowBundle: { code: string },
  activities: object,
  guards: ActivityInterceptorsFactory[],
  sinks: InjectedSinks<BatchSinks>,
  patchActivationCallback: PatchActivationCallback,
): Promise<Worker> {
  return Worker.create({
    connection,
    namespace,
    taskQueue: FEITIAN_QUEUE,
    workflowBundle,
    activities,
    sinks,
    patchActivationCallback,
    dataConverter: { payloadCodecs: [LARGE_PAYLOADS] },
    interceptors: { activity: [traceActivities, shortHeartbeats, ...guards] },
    // Two of these pollers take new workflows, and the others poll the sticky queue of workflows that already run here, so in a burst the first jobs
    // end before the last ones begin. There must be more executions than pollers, because a waiting poll occupies a slot.
    maxConcurrentWorkflowTaskPolls: 10,
    maxConcurrentWorkflowTaskExecutions: 12,
    maxConcurrentActivityTaskPolls: 10,
    maxConcurrentActivityTaskExecutions: 100,
    // Short, because a pause cancels activities, and they learn of a cancellation only in the reply to a heartbeat.
    maxHeartbeatThrottleInterval: '1 second',
    // How long a workflow waits for its worker, which may be dead. Any shorter, and workflows of a busy worker would be replayed elsewhere.
    stickyQueueScheduleToStartTimeout: '5 seconds',
    shutdownGraceTime: '5 seconds',
    // The SDK's types hide this option. After its 5 s, which a large job can take on a busy host, interrupting a workflow makes Node exit.
    ...{ isolateExecutionTimeout: '1 minute' },
  });
}
