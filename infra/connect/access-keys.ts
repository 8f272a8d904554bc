import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { secretOf } from '../../services/access-keys/secret.ts';
import { ignoreErrno } from '../../services/base/errno.ts';
import { tryOr } from '../../services/base/errors.ts';
import { ODPS_SERVICE } from '../../services/odps/contract.ts';
import { type KeyPair, keyPairSchema, OSS_SERVICE } from '../../services/oss/contract.ts';
import { OTS_SERVICE } from '../../services/ots/contract.ts';
import type { ClusterInfo } from '../directory/cluster-file.ts';
import type { ClusterLayout } from '../directory/layout.ts';
import { writePrivateFile } from '../directory/private-file.ts';
import { useCommandTls } from '../security/command-tls.ts';
import { ossOf } from './oss.ts';

type Operations = ('read' | 'write' | 'run' | 'admin')[];

/**
 * At each start of a local cluster, creates the administrator's access keys unless they exist and work: one for S3 and DynamoDB clients, with full
 * access to all buckets and tables, and one for SQL clients. Keys from a version without OTS are granted table rights only once (the file
 * `tableRightsMark` records it), so that these rights stay revoked if someone revokes them. @returns the SQL user name
 */
export async function ensureAccessKeys(
  { s3KeyFile, sqlKeyFile, sqlPasswordFile, tableRightsMark, adminKey }: ClusterLayout,
  cluster: Pick<ClusterInfo, 'name' | 'nuwa' | 'tls' | 'postgres'>,
): Promise<string> {
  const [{ joinCluster }, { openIdentity }] = await Promise.all([
    import('../../services/nuwa/client.ts'),
    import('../../services/zhongkui/client.ts'),
  ]);
  await useCommandTls(cluster);
  const identity = await openIdentity(adminKey, { watch: false });
  const { kuafu, leave } = await joinCluster({ cluster: cluster.name, nuwa: cluster.nuwa.kuafu, creator: 'feitian up', identity });
  try {
    const oss = ossOf({ cluster, kuafu });
    const capabilitiesOf = (rights: Record<string, Operations>) =>
      Object.entries(rights).map(([scheme, operations]) => ({ resource: `${scheme}://${cluster.name}/`, operations }));
    const hasTableRightsMark = existsSync(tableRightsMark);
    const ensure = async (file: string, others: Record<string, Operations>, onTables: Operations): Promise<KeyPair> => {
      const capabilities = capabilitiesOf({ ...others, [OTS_SERVICE]: onTables });
      const existing = await readPair(file);
      if (existing && (await oss.checkKey(existing)).works) {
        if (hasTableRightsMark) return existing;
        const { widenAccessKey } = await import('./widen-access-key.ts');
        await widenAccessKey(cluster.postgres.url, existing.accessKeyId, capabilitiesOf(others), capabilities);
        return existing;
      }
      const created = await oss.createKey({ name: 'admin', capabilities });
      writePair(file, created);
      return created;
    };
    await ensure(s3KeyFile, { [OSS_SERVICE]: ['read', 'write', 'admin'] }, ['read', 'write', 'admin']);
    const sqlRights: Record<string, Operations> = {
      pangu: ['read', 'write'],
      // Access to shared directories and quota groups.
      fuxi: ['read', 'run'],
      [OSS_SERVICE]: ['read', 'write'],
      [ODPS_SERVICE]: ['read', 'write'],
    };
    const { accessKeyId, secretAccessKey } = await ensure(sqlKeyFile, sqlRights, ['read']);
    writePrivateFile(sqlPasswordFile, secretAccessKey);
    if (!hasTableRightsMark) writePrivateFile(tableRightsMark, '');
    return accessKeyId;
  } finally {
    await leave();
  }
}

/** Writes the secrets of a new cluster key into the files of the administrator's access keys, and into those that members get at a login. */
export async function rewriteStoredSecrets(
  { keys, s3KeyFile, sqlKeyFile, sqlPasswordFile }: ClusterLayout,
  clusterKey: Buffer,
): Promise<void> {
  const members = join(keys, 'access-keys');
  const memberFiles = (await readdir(members).catch(ignoreErrno('ENOENT'))) ?? [];
  for (const file of [s3KeyFile, sqlKeyFile, ...memberFiles.map((name) => join(members, name))]) {
    const stored = await readPair(file);
    if (!stored) continue;
    const secretAccessKey = secretOf(stored.accessKeyId, clusterKey);
    writePair(file, { ...stored, secretAccessKey });
    if (file === sqlKeyFile) writePrivateFile(sqlPasswordFile, secretAccessKey);
  }
}

const writePair = (file: string, pair: KeyPair): void => writePrivateFile(file, `${JSON.stringify(pair, undefined, 2)}\n`);

async function readPair(file: string): Promise<KeyPair | undefined> {
  const text = await readFile(file, 'utf8').catch(() => '');
  return tryOr(() => keyPairSchema.parse(JSON.parse(text)), undefined); // undefined at the first start, or for an edited file
}
