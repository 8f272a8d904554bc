import { resolve } from 'node:path';
import { hasCode } from '../../services/base/errors.ts';
import type { HeldIdentity } from '../../services/zhongkui/client.ts';
import type { ClusterInfo } from '../cluster/cluster-file.ts';
import { useCommandTls } from './command-tls.ts';

/**
 * The identity that a command uses: the key file in `FEITIAN_IDENTITY`, or else the cluster's administrator, whose key only the owner of the
 * cluster's directory can read. This runs before the command's first RPC, so it also switches the process to TLS if the cluster uses TLS.
 */
export async function commandIdentity(cluster?: Pick<ClusterInfo, 'admin' | 'tls'>): Promise<HeldIdentity | undefined> {
  await useCommandTls(cluster);
  const given = process.env.FEITIAN_IDENTITY;
  const file = given || cluster?.admin.keyFile;
  if (!file) return undefined;
  const { openIdentity } = await import('../../services/zhongkui/client.ts');
  try {
    return await openIdentity(resolve(file), { watch: false });
  } catch (error) {
    // A cluster may have no keys, but a key file that was named explicitly must exist.
    if (!given && hasCode(error, 'NoSuchKey')) return undefined;
    throw error;
  }
}
