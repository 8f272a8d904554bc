/** A control host's copy of the shared files. `keys/replica.json` has the last committed version, and the files themselves are written from it. */
import { join } from 'node:path';
import { tryOr } from '../../../services/base/errors.ts';
import { type Replica, replicaSchema } from '../../../services/hosts/keys-contract.ts';
import { writePrivateFile } from '../../../services/zhongkui/keys/private-file.ts';
import type { ClusterLayout } from '../../directory/layout.ts';
import { REPLICA_FILE, withLocalKeysLock } from '../keys-lock.ts';
import { ON_CONTROL_HOSTS, pathsOnlyIn, readText, removeFiles, writeFiles } from './files.ts';

export const replicaFile = ({ keys }: ClusterLayout): string => join(keys, REPLICA_FILE);

/** A damaged copy counts as missing, so that the host fetches another's. */
export async function readReplica(layout: ClusterLayout): Promise<Replica | undefined> {
  const text = await readText(replicaFile(layout));
  return tryOr(() => replicaSchema.parse(JSON.parse(text!)), undefined);
}

export const writeReplica = (layout: ClusterLayout, replica: Replica): Promise<void> =>
  writePrivateFile(replicaFile(layout), JSON.stringify(replica));

/** Takes `offered` if it is newer, and repairs files that are missing or have uncommitted changes. The caller holds the local lock. */
export async function checkOut(layout: ClusterLayout, offered?: Replica): Promise<Replica | undefined> {
  let replica = await readReplica(layout);
  if (offered && offered.version > (replica?.version ?? 0)) {
    await removeFiles(layout.dir, pathsOnlyIn(replica?.files ?? {}, offered.files));
    await writeReplica(layout, offered);
    replica = offered;
  }
  if (replica) await writeFiles(layout.dir, replica.files);
  return replica;
}

export const installReplica = (layout: ClusterLayout, offered?: Replica): Promise<Replica | undefined> =>
  withLocalKeysLock(layout.keys, () => checkOut(layout, offered));

export const dropReplica = ({ dir, keys }: ClusterLayout): Promise<void> =>
  withLocalKeysLock(keys, () => removeFiles(dir, [`keys/${REPLICA_FILE}`, ...ON_CONTROL_HOSTS]));
