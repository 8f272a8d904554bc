import { messageOf } from '../../services/base/errors.ts';
import { silentLogger } from '../../services/base/log.ts';
import type { KuafuClient } from '../../services/kuafu/contract.ts';
import type { NuwaClient } from '../../services/nuwa/contract.ts';
import type { PanguClient } from '../../services/pangu/contract.ts';
import type { HeldIdentity } from '../../services/zhongkui/client.ts';
import { type ClusterInfo, readClusterInfo } from '../directory/cluster-file.ts';
import { hasHandWrittenClusterFile } from '../directory/written-by-hand.ts';
import { ClusterError } from '../errors.ts';
import { answerOn } from '../terminal/answer.ts';
import { commandIdentity } from './identity.ts';

const NOTICE_AFTER_MS = 5_000;
const WAITING_NOTICE = 'feitian: waiting for a majority of the control hosts …';

/** Reads `cluster.json` in a cluster's directory. If the file is damaged, the error says how to repair it. */
export async function readClusterFile(dir: string): Promise<ClusterInfo> {
  try {
    return await readClusterInfo(dir);
  } catch (error) {
    if (error instanceof ClusterError) throw error;
    const advice = hasHandWrittenClusterFile(dir) ? 'see "Use the cluster" in docs/roles-by-hand.md' : '`feitian up` rewrites it';
    throw new Error(`${dir}/cluster.json is damaged; ${advice}: ${messageOf(error)}`, { cause: error });
  }
}

/** A command's connection to the cluster: a Nuwa session and an RPC client. */
export interface ClusterConnection {
  cluster: ClusterInfo;
  nuwa: NuwaClient;
  kuafu: KuafuClient;
  /** The team of the key in use. */
  team?: string | undefined;
}

/** Whether the key has a right on what some team owns. */
export const hasTeamRights = ({ grant }: HeldIdentity): boolean =>
  grant.capabilities.some(({ resource }) => /^dayu:\/\/[^/]+\/@/.test(resource));

/** Connects to the cluster, runs `use`, and disconnects. `timeoutMs` limits the wait for the connection. */
export async function withClusterConnection<T>(
  dir: string,
  use: (connection: ClusterConnection) => Promise<T>,
  options: { timeoutMs?: number } = {},
): Promise<T> {
  const cluster = await readClusterFile(dir);
  const { joinCluster } = await import('../../services/nuwa/client.ts');
  const identity = await commandIdentity(cluster);
  const notice = cluster.hosts && setTimeout(() => console.error(WAITING_NOTICE), NOTICE_AFTER_MS);
  const { nuwa, kuafu, leave } = await joinCluster({
    cluster: cluster.name,
    nuwa: cluster.nuwa.kuafu,
    creator: 'feitian',
    identity,
    log: silentLogger,
    ...options,
  }).finally(() => clearTimeout(notice));
  try {
    if (!identity || !hasTeamRights(identity)) return await use({ cluster, nuwa, kuafu });
    const [{ memberNuwa }, { teamOf }] = await Promise.all([import('./member-nuwa.ts'), import('../security/teams.ts')]);
    return await use({ cluster, nuwa: memberNuwa(nuwa, kuafu, cluster.name, identity), kuafu, team: teamOf(identity.grant.capabilities) });
  } finally {
    await leave();
  }
}

export function withPangu<T>(dir: string, use: (pangu: PanguClient) => Promise<T>): Promise<T> {
  return withClusterConnection(dir, (connection) => usePangu(connection, use));
}

export async function usePangu<T>({ cluster, nuwa, kuafu }: ClusterConnection, use: (pangu: PanguClient) => Promise<T>): Promise<T> {
  const { createPangu } = await import('../../services/pangu/client.ts');
  const pangu = createPangu({ cluster: cluster.name, kuafu, nuwa, log: silentLogger });
  try {
    return await use(pangu);
  } finally {
    await pangu.close();
  }
}

/** Wraps the handler of a `feitian` command, so that it is called with an open connection to the cluster. */
export const onCluster = answerOn<ClusterConnection>(({ dir }, use) => withClusterConnection(dir, use));

/** Wraps the handler of a `feitian` command, so that it is called with a Pangu client. */
export const onPangu = answerOn<PanguClient>(({ dir }, use) => withPangu(dir, use));
