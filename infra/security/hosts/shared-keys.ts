/**
 * Keeps the files of all control hosts the same. Nuwa has one encrypted node for each file, below a node with the version. A change takes a lock,
 * pulls, edits the local files, and commits the difference in one transaction. That checks the version, so a writer that lost the lock commits nothing.
 */
import { ignoreCodes } from '../../../services/base/errors.ts';
import { seal, unseal } from '../../../services/base/seal.ts';
import { decode, encode } from '../../../services/hosts/client.ts';
import type { Files, Replica } from '../../../services/hosts/keys-contract.ts';
import type { NuwaClient, Operation } from '../../../services/nuwa/contract.ts';
import type { ClusterLayout } from '../../directory/layout.ts';
import { withLocalKeysLock } from '../keys-lock.ts';
import { digestOf, readClusterKey, sealingKeyOf } from './cluster-key.ts';
import { pathsOnlyIn, readFiles, removeFiles } from './files.ts';
import { checkOut, installReplica, readReplica, writeReplica } from './replica.ts';

/** Only administrators may write below /zhongkui. */
const SHARED_KEYS_PATH = '/zhongkui/keys';
const LOCK_PATH = '/zhongkui/keys-lock';
const LOCK_WAIT_MS_MAX = 60_000;
/** Keeps the first upload, which may have all keys of a restored cluster, within the limits of a transaction. */
const UPLOAD_BATCH = 100;

interface Store {
  nuwa: NuwaClient;
  path: string;
  key: Buffer;
  local: Replica;
  /** The version of the files, which is 0 until an upload is complete, and that of their parent node. */
  version: number;
  nodeVersion: number | undefined;
}

async function openStore(layout: ClusterLayout, nuwa: NuwaClient): Promise<Store> {
  const local = await readReplica(layout);
  if (!local) throw new Error('this host does not have the keys of a control host');
  const path = `${SHARED_KEYS_PATH}/${local.id}`;
  const node = await nuwa.get(path).catch(ignoreCodes('NoNode'));
  const key = sealingKeyOf(await readClusterKey(layout));
  return { nuwa, path, key, local, version: node ? (decode(node) as number) : 0, nodeVersion: node?.version };
}

/** Brings the local files up to date. */
export async function pullKeys(layout: ClusterLayout, nuwa: NuwaClient): Promise<void> {
  for (;;) {
    const { path, key, local, version, nodeVersion } = await openStore(layout, nuwa);
    if (version <= local.version) return;
    const { children } = await nuwa.list(path);
    if ((await nuwa.get(path)).version !== nodeVersion) continue;
    const entries = children.map((child) => {
      const text = unseal(key, child.path, Buffer.from(child.value).toString());
      if (text === undefined) throw new Error(`${child.path} in Nuwa is damaged; delete ${path}, and a control host uploads its copy`);
      return JSON.parse(text) as [string, string];
    });
    return void (await installReplica(layout, { id: local.id, version, files: Object.fromEntries(entries) }));
  }
}

/** Runs `change` on current files. As in a local cluster, what it has written stays if it throws. If the commit fails, that is undone. */
export async function changeKeys<T>(layout: ClusterLayout, nuwa: NuwaClient, change: () => Promise<T>): Promise<T> {
  const lock = await nuwa.lock(LOCK_PATH, { signal: AbortSignal.timeout(LOCK_WAIT_MS_MAX) });
  try {
    await pullKeys(layout, nuwa);
    return await withLocalKeysLock(layout.keys, async () => {
      await checkOut(layout);
      const store = await openStore(layout, nuwa);
      if (store.version > store.local.version) throw new Error('another host has changed the keys meanwhile; try again');
      if (store.version < store.local.version) store.nodeVersion = await upload(store);
      const before = await readFiles(layout.dir);
      try {
        return await change();
      } finally {
        await commit(layout, store, before);
      }
    });
  } finally {
    await lock.release();
  }
}

async function commit(layout: ClusterLayout, store: Store, before: Files): Promise<void> {
  const { nuwa, path, local, nodeVersion } = store;
  const next = { id: local.id, version: local.version + 1, files: await readFiles(layout.dir) };
  const operations = difference(store, local.files, next.files);
  if (operations.length === 0) return;
  try {
    await nuwa.transact([{ kind: 'set', path, value: encode(next.version), version: nodeVersion! }, ...operations]);
  } catch (error) {
    await removeFiles(layout.dir, pathsOnlyIn(next.files, before));
    await checkOut(layout);
    throw error;
  }
  await writeReplica(layout, next);
}

/** Fills a Nuwa that is new, or was restored from an older snapshot. @returns the version of the parent node */
async function upload(store: Store): Promise<number> {
  const { nuwa, path, local, nodeVersion } = store;
  if (nodeVersion !== undefined) await nuwa.delete(path, { recursive: true, version: nodeVersion });
  const { revision } = await nuwa.create(path, encode(0), { parents: true });
  const operations: Operation[] = [...difference(store, {}, local.files), { kind: 'set', path, value: encode(local.version) }];
  while (operations.length > 0)
    await nuwa.transact([{ kind: 'check', path, createRevision: revision }, ...operations.splice(0, UPLOAD_BATCH)]);
  return 1;
}

function difference({ path: parent, key }: Store, before: Files, after: Files): Operation[] {
  return Object.keys({ ...before, ...after })
    .filter((file) => before[file] !== after[file])
    .map((file): Operation => {
      const path = `${parent}/${digestOf(file)}`;
      if (!(file in after)) return { kind: 'delete', path };
      return { kind: file in before ? 'set' : 'create', path, value: Buffer.from(seal(key, path, JSON.stringify([file, after[file]]))) };
    });
}
