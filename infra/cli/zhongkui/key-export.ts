/** `feitian key export`: all that `feitian` needs in another account, which can't read the cluster's directory. */
import { mkdir, readdir, readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { Command } from 'commander';
import { formatKeyFile, keyDirectory, readKeyFile } from '../../../services/zhongkui/client.ts';
import { readClusterFile } from '../../connect/cluster.ts';
import type { ClusterInfo } from '../../directory/cluster-file.ts';
import { clusterLayoutOf } from '../../directory/layout.ts';
import { writePrivateFile } from '../../directory/private-file.ts';
import { UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { verb } from '../shared/verb.ts';
import { exportLines } from './client-variables.ts';
import { keyFileOf } from './keys.ts';

const KEY_FILE = 'identity.pem';

export function registerExport(key: Command): void {
  verb(
    key,
    'export <who> <directory>',
    'write a key, the addresses and a client certificate of a secure local cluster for another account, and print the variables for them',
    'feitian key export ann /home/ann/feitian >> ann.env',
  ).answer(exportKey, ({ variables }) => exportLines(variables).join('\n'));
}

async function exportKey(who: string, given: string, { dir }: VerbOptions): Promise<{ variables: Record<string, string> }> {
  const [layout, cluster, directory] = [clusterLayoutOf(dir), await readClusterFile(dir), resolve(given)];
  if (!cluster.secure || (cluster.processes.length === 0 && !cluster.hosts))
    throw new UsageError(
      'this needs the directory of a cluster of "up --secure"; for others, see "Use the cluster" in docs/roles-by-hand.md',
    );
  const keys = keyDirectory(layout.keys);
  const key = await readKeyFile(keyFileOf(keys, who));
  if ((await keys.store.get(key.keyPair.fingerprint))?.revoked) throw new UsageError(`the key of ${who} was revoked`);
  if (key.token === undefined) throw new UsageError(`${who} has no rights to use; see: feitian key grant --help`);
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const found = await readdir(directory);
  if (found.length > 0 && !found.includes(KEY_FILE))
    throw new UsageError(`${directory} is neither empty nor an earlier export; choose another`);

  const [keyFile, certificateFile] = [join(directory, KEY_FILE), join(directory, 'client.pem')];
  const info: ClusterInfo = {
    ...cluster,
    sql: cluster.sql && { address: cluster.sql.address },
    processes: [],
    admin: { keyFile },
    tls: { certificateFile, keyFile: certificateFile },
  };
  writePrivateFile(keyFile, formatKeyFile(key));
  writePrivateFile(certificateFile, await readFile(layout.clientCertificateFile, 'utf8'));
  writePrivateFile(clusterLayoutOf(directory).clusterFile, `${JSON.stringify(info, undefined, 2)}\n`);
  return { variables: { FEITIAN_DIR: directory, FEITIAN_IDENTITY: keyFile } };
}
