/**
 * Classifies a chunk server's disks at startup. A disk's identity is its `disk.json`; known disks are those in the server's `disks.json`.
 * - Configured, with this node's identity: used, wherever it is mounted now.
 * - Configured, without an identity: a new disk, unless a known disk had that path. Then that disk is `missing`: its mount may have failed, and
 *   chunks must not be written to the empty mount point. An empty file system that is mounted there counts as new.
 * - Configured, with another node's identity: `refused`, because its chunks belong to that node.
 * - Known but not configured (or `dataDir`, if it has chunks): `retiring` if it is accessible, so its chunks move to the other disks.
 * If no disks are configured, the known ones are used, or else `dataDir`. An unusable disk is reported and does not stop the server.
 */
import { mkdir, readdir, realpath, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { messageOf } from '../../../base/errors.ts';
import type { DiskState } from '../../core/disk-space.ts';
import { type DiskIdentity, type KnownDisks, makeIdentity, readIdentity, readKnownDisks, writeKnownDisks } from './identity.ts';

export interface FoundDisk {
  id: string;
  path: string;
  state: Exclude<DiskState, 'failed'>;
  reason?: string;
}

export interface DiskConfig {
  node: string;
  cluster: string;
  dataDir: string;
  /** @default the known disks, else `dataDir` */
  disks?: readonly string[];
}

export async function findDisks({ node, cluster, dataDir, disks }: DiskConfig): Promise<FoundDisk[]> {
  await mkdir(dataDir, { recursive: true });
  const knownDisks = await readKnownDisks(dataDir);
  const configured = await configuredPaths(dataDir, disks, knownDisks);
  const own = await canonical(dataDir);
  const retiring = knownDisks.map(({ path }) => path);
  if (!configured.includes(own) && (await readdir(join(own, 'chunks')).catch(() => [])).length > 0) retiring.push(own);
  const identities = new Map<string, DiskIdentity | Error | undefined>();
  for (const path of new Set([...configured, ...retiring])) identities.set(path, await identityAt(path));

  const found: FoundDisk[] = [];
  const isFound = (id: string): boolean => found.some((disk) => disk.id === id && disk.state !== 'missing' && disk.state !== 'refused');
  const classify = async (path: string, state: 'healthy' | 'retiring'): Promise<FoundDisk> => {
    const identity = identities.get(path);
    const before = knownDisks.find((disk) => disk.path === path && !isMountedElsewhere(disk.id, path, identities));
    const id = before?.id ?? path;
    if (identity instanceof Error) return { id, path, state: 'missing', reason: messageOf(identity) };
    if (identity === undefined) {
      if (before && !(await isFreshMount(path)))
        return { id, path, state: 'missing', reason: `disk ${id} was at this path before, but is missing now` };
      return initializeDisk(path, state, { node, cluster });
    }
    const { id: own } = identity;
    if (identity.cluster !== cluster || identity.node !== node)
      return {
        id: own,
        path,
        state: 'refused',
        reason: `disk ${own} belongs to ${identity.node} of cluster ${identity.cluster}, not to ${node} of ${cluster}`,
      };
    if (isFound(own))
      return { id: `${own} (again)`, path, state: 'refused', reason: `disk ${own} exists twice; a copy of a disk cannot be used` };
    return { id: own, path, state };
  };
  for (const path of configured) found.push(await classify(path, 'healthy'));
  for (const path of new Set(retiring)) {
    const isKnown = configured.includes(path) || knownDisks.some((disk) => disk.path === path && isFound(disk.id));
    if (!isKnown) found.push(await classify(path, 'retiring'));
  }
  await updateKnownDisks(dataDir, knownDisks, found);
  return found;
}

async function configuredPaths(dataDir: string, disks: readonly string[] | undefined, knownDisks: KnownDisks): Promise<string[]> {
  const given = disks && disks.length > 0 ? disks : knownDisks.length > 0 ? knownDisks.map(({ path }) => path) : [dataDir];
  const configured = await Promise.all(given.map(canonical));
  return [...new Set(configured)];
}

/** Resolves symbolic links, so that one directory under two names counts as one disk. */
function canonical(path: string): Promise<string> {
  return realpath(path).catch(() => resolve(path));
}

function identityAt(path: string): Promise<DiskIdentity | Error | undefined> {
  return readIdentity(path).catch((error) => (error instanceof Error ? error : new Error(String(error))));
}

function isMountedElsewhere(id: string, path: string, identities: ReadonlyMap<string, DiskIdentity | Error | undefined>): boolean {
  return [...identities].some(([other, identity]) => other !== path && identity && 'id' in identity && identity.id === id);
}

/** Whether an empty file system is mounted here. */
async function isFreshMount(path: string): Promise<boolean> {
  try {
    const [here, above, names] = await Promise.all([stat(path), stat(dirname(path)), readdir(path)]);
    return here.dev !== above.dev && names.every((name) => name === 'lost+found');
  } catch {
    return false;
  }
}

async function initializeDisk(path: string, state: 'healthy' | 'retiring', owner: { node: string; cluster: string }): Promise<FoundDisk> {
  try {
    await mkdir(path, { recursive: true });
    const { id } = await makeIdentity(path, owner);
    return { id, path, state };
  } catch (error) {
    return { id: path, path, state: 'missing', reason: messageOf(error) };
  }
}

/** Updates the list of known disks. Missing disks stay in it, so that their path is not used for a new disk. */
async function updateKnownDisks(dataDir: string, before: KnownDisks, found: readonly FoundDisk[]): Promise<void> {
  const known = found.filter(({ id, path, state }) => state !== 'refused' && id !== path).map(({ id, path }) => ({ id, path }));
  const lost = before.filter((disk) => !found.some(({ id }) => id === disk.id));
  const record = [...known, ...lost];
  if (JSON.stringify(record) !== JSON.stringify(before)) await writeKnownDisks(dataDir, record);
}
