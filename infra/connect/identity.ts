import { resolve } from 'node:path';
import { hasCode } from '../../services/base/errors.ts';
import type { HeldIdentity } from '../../services/zhongkui/client.ts';
import type { ClusterInfo } from '../directory/cluster-file.ts';
import { useCommandTls } from '../security/command-tls.ts';

/** A command's key file: that in `FEITIAN_IDENTITY`, or else that of cluster.json, which is the administrator's or that of `feitian login`. */
export function commandKey(cluster?: Pick<ClusterInfo, 'admin'>): { file: string | undefined; isGiven: boolean } {
  const given = process.env.FEITIAN_IDENTITY;
  return { file: given || cluster?.admin.keyFile, isGiven: Boolean(given) };
}

/** Opens the command's key. This runs before the command's first RPC, so it also switches the process to TLS if the cluster uses TLS. */
export async function commandIdentity(cluster?: Pick<ClusterInfo, 'admin' | 'tls'>): Promise<HeldIdentity | undefined> {
  await useCommandTls(cluster);
  const { file, isGiven } = commandKey(cluster);
  if (!file) return undefined;
  const { openIdentity } = await import('../../services/zhongkui/client.ts');
  try {
    return await openIdentity(resolve(file), { watch: false });
  } catch (error) {
    // A cluster may have no keys, but a key file that was named explicitly must exist.
    if (!isGiven && hasCode(error, 'NoSuchKey')) return undefined;
    throw error;
  }
}
