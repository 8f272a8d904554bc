/** `feitian pipeline run` and `start`: one run, on a worker in this process or on the deployed one. */
import type { Client, WorkflowHandle, WorkflowHandleWithFirstExecutionRunId } from '@temporalio/client';
import { jobSummary } from '../../../services/fuxi/core/job-master/job-summary.ts';
import { LOCAL_QUEUE_PREFIX } from '../../../services/fuxi/core/job-master/pipelines.ts';
import { withDate } from '../../../services/fuxi/core/schedule/job-dates.ts';
import { DEFAULT_GROUP } from '../../../services/fuxi/groups-contract.ts';
import type { TemporalConfig } from '../../../services/roles/config-contract.ts';
import { readClusterFile } from '../../connect/cluster.ts';
import { commandPrincipal } from '../../connect/principal.ts';
import { pageUrlInWebUi, temporalConfig, withTemporal } from '../../connect/temporal.ts';
import type { ClusterInfo } from '../../directory/cluster-file.ts';
import { describeFailure } from '../../temporal/failure.ts';
import { JOB_WORKFLOW_TYPE } from '../../temporal/job-schedules.ts';
import { print, SilentFailure, say } from '../../terminal/action.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { followJob, jobStatus, printStatusAsJson } from '../fuxi/follow-job.ts';
import { newJobId } from '../fuxi/job-document.ts';
import { type JsonObject, type ValueOptions, withParametersAndDate, withUser } from '../fuxi/job-values.ts';
import { describeStatus } from '../fuxi/job-view.ts';
import { assertMayControl } from '../fuxi/may-control.ts';
import { type PreparedJob, uploadPrograms } from '../fuxi/send-job.ts';
import { QUIET_DISPLAY, watchJob } from '../fuxi/watch-job.ts';
import type { OutputSource } from '../fuxi/watch-output.ts';
import { printStarted, type StartOptions, shortId, startAndFollow, startedWorkflowOf, startWorkflow } from '../shared/start-workflow.ts';
import { requireDeployed } from './pipeline-service.ts';
import { assertValid, readPipeline } from './read-pipeline.ts';

export type RunOptions = StartOptions & ValueOptions & { fresh?: boolean };

export async function runHere(entry: string, options: RunOptions): Promise<void> {
  const { dir, json } = options;
  const cluster = await readClusterFile(dir);
  const { name, code, programs, source, documentFor } = await readPipeline(entry, cluster);
  const quotaGroup = documentFor(name).quotaGroup ?? (await commandPrincipal(cluster))?.team ?? DEFAULT_GROUP;
  const taskQueue = `${quotaGroup}/${LOCAL_QUEUE_PREFIX}${shortId(name)}`;
  const document = documentOfRun(documentFor(taskQueue), options);
  await uploadPrograms(programs, dir);
  const status = await withTemporal(dir, async (client) =>
    withWorker(await temporalConfig(dir, cluster), code, taskQueue, async () => {
      const handle = await startRun(client, cluster, { document, source });
      if (!json) printStarted(startedWorkflowOf(cluster, handle), options);
      const output = options.watch ? { client, dir } : undefined;
      return (await watchOrCancel(handle, output)) ? jobStatus(client, cluster, handle.workflowId, dir) : undefined;
    }),
  );
  if (!status) return;
  // The notes were printed as they came.
  if (json) printStatusAsJson(status);
  else
    print(
      describeStatus({ ...status, progress: status.progress && { ...status.progress, notes: [] } }, Date.now(), { withFailure: false }),
    );
  if (status.failure) say(`feitian: ${describeFailure(status.failure)}`);
  if (status.status !== 'COMPLETED') throw new SilentFailure();
}

export async function startDeployed(name: string, options: RunOptions): Promise<void> {
  const deployed = await requireDeployed(options.dir, name);
  const cluster = await readClusterFile(options.dir);
  await assertMayControl(cluster, name, deployed.document);
  const { user: _deployer, ...unowned } = deployed.document;
  const document = documentOfRun((await commandPrincipal(cluster))?.team ? unowned : deployed.document, options);
  await startAndFollow(options, (client) => startRun(client, cluster, { ...deployed, document }), followJob);
}

function documentOfRun(given: JsonObject, options: RunOptions): JsonObject {
  const document = withDate({ ...withParametersAndDate(given, options), ...(options.fresh && { fresh: true }) }, Date.now()) as JsonObject;
  assertValid(document);
  return document;
}

async function startRun(
  client: Client,
  cluster: ClusterInfo,
  { document, source }: PreparedJob,
): Promise<WorkflowHandleWithFirstExecutionRunId> {
  const id = newJobId(document);
  const options = {
    staticSummary: jobSummary(document, { label: 'Steps', url: pageUrlInWebUi(cluster, 'job', { id }) }),
    memo: { source },
  };
  return startWorkflow(client, JOB_WORKFLOW_TYPE, id, await withUser(document, cluster, false), options);
}

/** The run can't go on without this process, so Ctrl-C cancels it. @returns false if it did */
async function watchOrCancel(handle: WorkflowHandle, output: OutputSource | undefined): Promise<boolean> {
  if (await untilInterrupted((signal) => watchJob(handle, { signal, output, display: QUIET_DISPLAY }).then(() => !signal.aborted)))
    return true;
  say(`feitian: cancelling ${handle.workflowId}`);
  await handle.cancel();
  await handle.result().catch(() => {});
  return false;
}

async function withWorker<T>(temporal: TemporalConfig, code: string, taskQueue: string, use: () => Promise<T>): Promise<T> {
  // Imported lazily, because the SDK's worker takes half a second to load.
  const { DefaultLogger, Runtime } = await import('@temporalio/worker');
  const { createPipelineWorker } = await import('../../pipelines/worker.ts');
  const { connectWorker } = await import('../../temporal/connect-worker.ts');
  const logger = new DefaultLogger('INFO', ({ level, message, meta }) => {
    if (level === 'ERROR' || meta?.sdkComponent === 'workflow') say(message);
  });
  Runtime.install({ logger, shutdownSignals: [], telemetryOptions: { logging: { filter: { core: 'ERROR', other: 'ERROR' } } } });
  const connection = await connectWorker(temporal);
  try {
    return await (await createPipelineWorker(code, { connection, namespace: temporal.namespace, taskQueue })).runUntil(use);
  } finally {
    await connection.close();
  }
}
