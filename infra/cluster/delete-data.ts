import { readdir, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { acquireLock } from '../../services/base/file-lock.ts';
import { IDENTITY_FILE, readIdentity, readKnownDisks } from '../../services/pangu/chunk/disks/identity.ts';
import { STORAGE_FILE } from '../../services/pangu/chunk/disks/storage-file.ts';
import { type ClusterLayout, clusterDirectory, clusterLayoutOf } from '../directory/layout.ts';
import { removeEmpty, removeTree } from '../directory/remove-tree.ts';
import { ClusterError } from '../errors.ts';
import { removeLinkedPostgresData } from '../postgres/embedded/data-directory.ts';
import { classifyDirectory } from './directory-contents.ts';
import { copiedFrom } from './home-file.ts';
import { IGNORE_FILE, isOurIgnoreFile } from './ignore-file.ts';
import { classifyEntries } from './own-entries.ts';

/**
 * For `feitian down --delete-data`: deletes a stopped cluster's data, including disks outside its directory, and the directory unless it is a mount
 * point or has foreign files (`others`). A start that was only tried counts as a cluster. @returns the foreign files' names. Errors: Leftovers (the
 * cluster is running); NotRunning (there never was one).
 */
export async function deleteClusterData(given?: string): Promise<string[]> {
  const layout = clusterLayoutOf(clusterDirectory(given));
  const { dir, lockFile } = layout;
  const { hasCluster, own, others } = await classifyDirectory(dir);
  if (!hasCluster) {
    if (own.length + others.length === 0) return [];
    throw new ClusterError('NotRunning', `${dir} has no cluster; nothing was deleted`);
  }
  // The lock keeps the cluster from starting until everything is deleted.
  const lock = await acquireLock(lockFile);
  if (!lock.acquired) throw new ClusterError('Leftovers', `the cluster in ${dir} is running`);
  for (const node of await readdir(join(dir, 'nodes')).catch(() => [])) await removeNodeData(layout, node);
  const data = own.filter((name) => name !== basename(lockFile));
  for (const name of data.filter((each) => each.startsWith('postgres'))) await removeLinkedPostgresData(join(dir, name));
  // The files that identify a cluster directory are deleted last, so that an interrupted deletion can be repeated.
  const sorted = [
    ...data.filter((name) => !classifyEntries([name]).hasCluster),
    ...data.filter((name) => classifyEntries([name]).hasCluster),
  ];
  for (const name of sorted) await removeTree(join(dir, name));
  if (await isOurIgnoreFile(dir)) await rm(join(dir, IGNORE_FILE));
  await rm(lockFile, { force: true });
  if (others.length === 0) await removeEmpty(dir);
  return others;
}

/** Entries that a chunk server writes to a disk. The file with the disk's id goes last, so that an interrupted deletion can be repeated. */
const ON_DISK = ['chunks', 'moving', 'quarantine', 'probe', STORAGE_FILE, IDENTITY_FILE];

/** Deletes everything of one node. Its disks can be outside the cluster's directory (`--disks`). */
export async function removeNodeData(layout: ClusterLayout, node: string): Promise<void> {
  const dataDir = layout.dataOf('pangu-chunk', node);
  // A copied directory that was never started still refers to the original's disks, which must stay.
  const disks = copiedFrom(layout) === undefined ? await readKnownDisks(dataDir).catch(() => []) : [];
  for (const { id, path } of disks) {
    // Check the disk's id, because another cluster may be using this path by now.
    if ((await readIdentity(path).catch(() => undefined))?.id !== id) continue;
    for (const name of ON_DISK) await removeTree(join(path, name));
    await removeEmpty(path);
  }
  await removeTree(layout.nodeDirectory(node));
}
