/**
 * A loop of each worker that deletes the Worker Deployments of removed pipelines, because Temporal limits their number. `feitian pipeline remove`
 * can't do that itself: Temporal refuses to delete a version until five minutes after its last poll.
 *
 * The versions of a deployed pipeline need no such care. At its limit, Temporal deletes the oldest one that is drained.
 */
import { type Client, isGrpcServiceError } from '@temporalio/client';
import { systemClock } from '../../services/base/clock.ts';
import { messageOf } from '../../services/base/errors.ts';
import type { Logger } from '../../services/base/log.ts';
import { type Loop, startLoop } from '../../services/base/loop.ts';
import { type Application, isPipelineRole } from '../../services/dayu/contract.ts';
import type { dayuMasterService } from '../../services/dayu/master-contract.ts';
import type { ServiceClient } from '../../services/kuafu/contract.ts';
import { PIPELINE_PREFIX } from '../../services/zhongkui/owners-contract.ts';
import { describeDeployment, readVersions } from './versions.ts';

const POLL_MS = 5 * 60_000;
const GRPC_FAILED_PRECONDITION = 9;

interface Services {
  client: Client;
  dayuMaster: Pick<ServiceClient<typeof dayuMasterService>, 'application' | 'applications'>;
  log: Logger;
}

export function startDeletingDeployments(services: Services): Loop {
  const round = (): Promise<void> => deleteDeployments(services);
  return startLoop({ name: 'pipeline.delete-deployments', intervalMs: POLL_MS, clock: systemClock, log: services.log, round });
}

export async function deleteDeployments(services: Services): Promise<void> {
  const { client, dayuMaster, log } = services;
  const removed = new Set((await dayuMaster.applications({})).applications.filter(isRemovedPipeline).map((each) => each.application));
  if (removed.size === 0) return;
  for (const deployment of (await listDeployments(client)).filter((name) => removed.has(name)))
    await deleteDeployment(services, deployment).catch((error) => {
      const isInUse = isGrpcServiceError(error) && error.code === GRPC_FAILED_PRECONDITION;
      log[isInUse ? 'info' : 'warn']({ deployment, error: messageOf(error) }, 'pipeline.deployment-kept');
    });
}

const isRemovedPipeline = ({ desired, placements, releases }: Application): boolean =>
  !desired && placements.length === 0 && releases.some(({ descriptor }) => Object.values(descriptor.roles).some(isPipelineRole));

async function listDeployments({ workflowService, options: { namespace } }: Client): Promise<string[]> {
  const names: string[] = [];
  let nextPageToken: Uint8Array = new Uint8Array();
  do {
    const page = await workflowService.listWorkerDeployments({ namespace, nextPageToken });
    names.push(...page.workerDeployments.map(({ name }) => name!));
    ({ nextPageToken } = page);
  } while (nextPageToken.length > 0);
  return names;
}

async function deleteDeployment({ client, dayuMaster, log }: Services, deploymentName: string): Promise<void> {
  const { workflowService, options } = client;
  const caller = { namespace: options.namespace, identity: options.identity };
  const described = await describeDeployment(client, deploymentName);
  // After this check, the conflict token protects the current version of a pipeline that is deployed again.
  if (!described || !isRemovedPipeline(await dayuMaster.application({ application: deploymentName }))) return;
  // `dayu remove` does not wait for runs, and they continue after the next deploy.
  const { current, open } = await readVersions(client, deploymentName.slice(PIPELINE_PREFIX.length));
  if (open.length > 0) return;
  const { conflictToken, workerDeploymentInfo } = described;
  if (current) await workflowService.setWorkerDeploymentCurrentVersion({ ...caller, deploymentName, buildId: '', conflictToken });
  for (const { deploymentVersion } of workerDeploymentInfo?.versionSummaries ?? [])
    await workflowService.deleteWorkerDeploymentVersion({ ...caller, deploymentVersion: deploymentVersion!, skipDrainage: true });
  await workflowService.deleteWorkerDeployment({ ...caller, deploymentName });
  log.info({ deployment: deploymentName }, 'pipeline.deployment-deleted');
}
