import { type Client, isGrpcServiceError } from '@temporalio/client';
import type { Application } from '../../services/dayu/contract.ts';
import { isPipelineRole } from '../../services/dayu/contract.ts';
import { SENT_PROGRAMS_DIRECTORY } from '../../services/fuxi/contract.ts';
import { deploymentOf } from '../../services/fuxi/core/job-master/pipelines.ts';
import type { JsonObject } from '../../services/fuxi/core/schedule/job-dates.ts';
import { OPEN_WORKFLOWS_QUERY } from '../temporal/running-workflows.ts';

const GRPC_NOT_FOUND = 5;
/** A value of Temporal's `VersionDrainageStatus`. */
const DRAINING = 1;

export const versionPath = (version: string): string => `${SENT_PROGRAMS_DIRECTORY}/${version}.pipeline.json`;

export const isUploadedArchive = (path: string | undefined): path is string =>
  new RegExp(`${SENT_PROGRAMS_DIRECTORY}/\\w+\\.(tgz|project\\.json)$`).test(path ?? '');

/** The content of the file at `versionPath`. */
export interface StoredVersion {
  code: string;
  /** The archive or the manifest with the programs of its steps. */
  programs?: string;
}

export interface Versions {
  /** New runs begin on this version. */
  current: string | undefined;
  /** The earlier versions that open runs need. */
  draining: string[];
  /** The ids of the open workflows. */
  open: string[];
}

const ignoreNotFound = (error: unknown): Promise<never> | undefined =>
  isGrpcServiceError(error) && error.code === GRPC_NOT_FOUND ? undefined : Promise.reject(error);

export const describeDeployment = ({ workflowService, options: { namespace } }: Client, deploymentName: string) =>
  workflowService.describeWorkerDeployment({ namespace, deploymentName }).catch(ignoreNotFound);

/** Temporal's own drainage status is minutes late, and misses runs that are reset. So it counts only while the version of some run is unknown. */
export async function readVersions(client: Client, name: string): Promise<Versions> {
  const deploymentName = deploymentOf(name);
  const described = await describeDeployment(client, deploymentName);
  const { routingConfig, versionSummaries } = described?.workerDeploymentInfo ?? {};
  const current = routingConfig?.currentDeploymentVersion?.buildId ?? undefined;
  const undrained = (versionSummaries ?? []).flatMap((each) =>
    each.drainageInfo?.status === DRAINING ? [each.deploymentVersion!.buildId!] : [],
  );
  const needed = new Set<string>();
  const open: string[] = [];
  for await (const run of client.workflow.list({ query: `TaskQueue = '${deploymentName}' AND ${OPEN_WORKFLOWS_QUERY}` })) {
    const [pinned] = (run.searchAttributes.TemporalWorkerDeploymentVersion ?? []) as string[];
    for (const version of pinned ? [pinned.slice(deploymentName.length + 1)] : undrained) needed.add(version);
    open.push(run.workflowId);
  }
  return { current, draining: [...needed].filter((version) => version !== current), open };
}

/** Whether a worker of this version has polled its task queue. Only then can the version become the current one. */
export async function isRegistered({ workflowService, options }: Client, name: string, buildId: string): Promise<boolean> {
  const described = await workflowService
    .describeWorkerDeploymentVersion({ namespace: options.namespace, deploymentVersion: { deploymentName: deploymentOf(name), buildId } })
    .catch(ignoreNotFound);
  return (described?.versionTaskQueues.length ?? 0) > 0;
}

export async function setCurrentVersion({ workflowService, options }: Client, name: string, buildId: string): Promise<void> {
  const { namespace, identity } = options;
  await workflowService.setWorkerDeploymentCurrentVersion({ namespace, identity, deploymentName: deploymentOf(name), buildId });
}

/** Undefined if the service is no pipeline, or was removed. */
export function deployedJobOf({ releases, desired }: Application): { document: JsonObject; source?: { directory: string } } | undefined {
  const worker = releases.find(({ version }) => version === desired?.version)?.descriptor.roles.worker;
  return worker && isPipelineRole(worker) ? JSON.parse(worker.environment.PIPELINE_JOB!) : undefined;
}
