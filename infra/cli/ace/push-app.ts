import { basename, resolve } from 'node:path';
import type { Client, WorkflowHandle } from '@temporalio/client';
import { signedPush } from '../../../activities/ace/push-signature.ts';
import { type BuiltPackage, PUSH_WORKFLOW_TYPE, type Push, pushId, pushSchema } from '../../../services/ace/contract.ts';
import { appDescriptor, healthOf } from '../../../services/ace/core/app-descriptor.ts';
import { appNameOf } from '../../../services/ace/core/app-name.ts';
import { currentVersion } from '../../../services/ace/core/current-version.ts';
import { type AppPlan, detectApp } from '../../../services/ace/core/detect-app.ts';
import { shellWord } from '../../../services/base/shell-words.ts';
import { type Application, applicationName, type Descriptor, healthPath } from '../../../services/dayu/contract.ts';
import { DESCRIPTOR_NAME } from '../../../services/dayu/package/read-descriptor.ts';
import { FEITIAN_QUEUE, SENT_PROGRAMS_DIRECTORY } from '../../../services/fuxi/contract.ts';
import { teamDirectory } from '../../../services/zhongkui/owners-contract.ts';
import { usePangu, withClusterConnection } from '../../connect/cluster.ts';
import { commandIdentity } from '../../connect/identity.ts';
import { claimName } from '../../connect/ownership.ts';
import { withTemporal } from '../../connect/temporal.ts';
import type { ClusterInfo } from '../../directory/cluster-file.ts';
import { UsageError } from '../../terminal/action.ts';
import { formatBytes, quantity } from '../../terminal/units.ts';
import { sendArchives } from '../fuxi/local-programs.ts';
import { appUrl, findApp } from './existing-app.ts';
import { findSources, type Sources } from './find-sources.ts';
import { followPush } from './follow-push.ts';
import { omittedSecretsWarning } from './omitted-secrets.ts';
import { packSources } from './pack-sources.ts';
import { appRollout } from './roll-out.ts';

export interface PushOptions {
  directory: string;
  name?: string;
  /** Health check: a URL path, `none` or `default`. @default that of the running version */
  health?: string | undefined;
  user: string;
  /** Directory of the cluster. */
  dir: string;
  say(line: string): void;
}

export interface PushResult extends BuiltPackage {
  app: string;
  version: string;
  address: string;
}

/** `feitian app push`: uploads sources, and starts a workflow that builds and deploys them. After Ctrl-C, returns undefined; the workflow goes on. */
export async function pushApp({ directory, name, health, user, dir, say }: PushOptions): Promise<PushResult | undefined> {
  if (health !== undefined && health !== 'default' && !healthPath.safeParse(health).success)
    throw new UsageError(`--health must be a path such as /healthz, "none" or "default", not ${health}`);
  const sources = await findSources(directory);
  const plan = planOf(directory, sources);
  const app = name ?? (appNameOf(plan.name ?? '') || appNameOf(basename(resolve(directory))));
  if (!applicationName.safeParse(app).success)
    throw new UsageError(
      `${app ? `"${app}"` : 'the name of the directory'} can't be the name of an app: use 1 to 40 lower-case letters, digits and "-", with --name`,
    );

  return await withClusterConnection(dir, async (connection) => {
    const { cluster, team } = connection;
    const address = appUrl(cluster, app);
    const existing = await findApp(connection, app);
    if (!existing) await claimName(connection, app);
    if (existing?.team && existing.team !== team) say(`${app} belongs to the team ${existing.team}`);
    const version = nextVersion(existing);
    say(`${app} ${version}: ${plan.title}, starts with: ${plan.start}`);
    for (const [role, command] of Object.entries(plan.others)) say(`  ${role}: ${command}`);
    for (const note of plan.notes) say(note);
    if (sources.secrets.length > 0)
      say(`not sent: ${sources.secrets.join(', ')}. Set what the app needs with: feitian app env ${app} NAME=VALUE`);

    const currentHealth = healthOf(existing && descriptorOf(existing));
    if (health === undefined && currentHealth !== 'default') say(`keeps --health ${currentHealth}`);
    const descriptor = appDescriptor(app, version, plan, health ?? currentHealth);
    const { archive, digest } = await packSources(directory, sources, plan, descriptor);
    const path = `pangu://${cluster.name}${team ? teamDirectory(team) : ''}${SENT_PROGRAMS_DIRECTORY}/${digest}.tgz`;
    // An app that does not run yet has no users, so it needs no canary.
    const isFirst = !existing || existing.placements.length === 0;
    const flags = isFirst ? { canary: 0, waveSize: '100%', maxUnavailable: '100%' } : {};
    const push = pushSchema.parse({
      cluster: cluster.name,
      app,
      version,
      user,
      sources: path,
      descriptor,
      release: plan.release,
      rollout: appRollout(app, version, { user, ...flags }),
    });
    return await usePangu(connection, async (pangu) => {
      say(`sending ${quantity(sources.paths.length, 'file')}, ${formatBytes(archive.length)}`);
      await sendArchives(pangu, [{ path, archive, names: [] }]);
      return await withTemporal(dir, async (client) => {
        const handle = await startPush(client, push, cluster);
        say((existing && omittedSecretsWarning(existing, 'building')) ?? 'building');
        const built = await followPush(handle, push, { client, connection, say });
        return built && { app, version, address, ...built };
      });
    });
  });
}

async function startPush(client: Client, push: Push, cluster: ClusterInfo): Promise<WorkflowHandle> {
  const identity = await commandIdentity(cluster);
  const { app, version } = push;
  try {
    return await client.workflow.start(PUSH_WORKFLOW_TYPE, {
      taskQueue: FEITIAN_QUEUE,
      workflowId: pushId(app),
      args: [identity ? signedPush(identity, push) : push],
      staticSummary: `push ${app} ${version}`,
    });
  } catch (error) {
    if ((error as Error).name !== 'WorkflowExecutionAlreadyStartedError') throw error;
    throw new Error(`a push of ${app} is under way; wait until it has ended`, { cause: error });
  }
}

function planOf(directory: string, sources: Sources): AppPlan {
  const descriptor = sources.paths.find((path) => DESCRIPTOR_NAME.test(path));
  if (descriptor)
    throw new UsageError(`${directory} has a ${descriptor}, so it is a service; deploy it with: feitian dayu pack ${shellWord(directory)}`);
  const detected = detectApp(sources);
  if (!detected.ok) throw new UsageError(`${directory}: ${detected.problem}`);
  return detected.plan;
}

/** The descriptor (Dayu's service definition) of the version that runs or ran last. A first version that was rolled back does not count. */
function descriptorOf(app: Application): Descriptor | undefined {
  if (!app.desired && app.placements.length === 0 && app.rollout?.state === 'rolledBack') return undefined;
  return app.releases.find(({ version }) => version === currentVersion(app))?.descriptor;
}

function nextVersion(existing: Application | undefined): string {
  const numbers = (existing?.releases ?? []).map(({ version }) => Number(/^v(\d+)$/.exec(version)?.[1] ?? 0));
  return `v${Math.max(0, ...numbers) + 1}`;
}
