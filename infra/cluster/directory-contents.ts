/** Sorts the entries of a directory by whether they belong to a local cluster. Commands check this before they change anything in it. */
import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { clusterLayoutOf, LOST_AND_FOUND } from '../directory/layout.ts';
import { hasHandWrittenClusterFile } from '../directory/written-by-hand.ts';
import { ClusterError } from '../errors.ts';
import { IGNORE_FILE, isOurIgnoreFile } from './ignore-file.ts';
import { classifyEntries } from './own-entries.ts';

export interface DirectoryContents {
  /** A cluster was started here, or a start was tried. */
  hasCluster: boolean;
  /** Names of the cluster's entries, except its `.gitignore`. */
  own: string[];
  /** Names of entries that do not belong to the cluster. */
  others: string[];
}

/** Errors: NotRunning, if `dir` is not a directory. */
export async function classifyDirectory(dir: string): Promise<DirectoryContents> {
  const names = await readdir(dir).catch((error: NodeJS.ErrnoException): string[] => {
    if (error.code === 'ENOENT') return [];
    throw new ClusterError('NotRunning', `${dir} has no cluster: ${error.message}`, { cause: error });
  });
  const { hasCluster, own, others } = classifyEntries((await isOurIgnoreFile(dir)) ? names.filter((name) => name !== IGNORE_FILE) : names);
  const foreign = hasHandWrittenClusterFile(dir) ? ['cluster.json'] : [];
  return {
    // A start that failed early leaves only its log and some keys.
    hasCluster: hasCluster || existsSync(clusterLayoutOf(dir).logOf('launcher')),
    own: own.filter((name) => !foreign.includes(name)),
    others: [...foreign, ...others],
  };
}

/**
 * Checks that `up` may use a directory: it has a cluster that `up` or `restore` made, or only empty directories, such as mount points. Otherwise the
 * cluster's files could not be told from others later. Errors: BadConfig.
 */
export async function checkUsableForCluster(dir: string): Promise<DirectoryContents> {
  const contents = await classifyDirectory(dir);
  if (hasHandWrittenClusterFile(dir))
    throw new ClusterError(
      'BadConfig',
      `${join(dir, 'cluster.json')} describes a cluster that was not started with "feitian up", and "up" would replace it. To use that cluster, run the other commands. To start a separate one on this host, choose another directory with --dir`,
    );
  if (contents.hasCluster) return contents;
  const doubtful = contents.own.filter((name) => !mayPredateCluster(dir, name));
  const other = contents.others[0] ?? (await firstWithFiles(dir, doubtful));
  if (other === undefined) return contents;
  throw new ClusterError('BadConfig', `${dir} has other files, such as ${other}; choose another directory with --dir`);
}

/**
 * Whether other commands may create this entry before the first `up`: `copies` (journals of file copies), or `keys`, unless it has an issuer's key
 * and so belongs to another cluster.
 */
const mayPredateCluster = (dir: string, name: string): boolean =>
  name === 'copies' || (name === 'keys' && !existsSync(join(dir, name, 'issuer.pem')));

async function firstWithFiles(dir: string, names: readonly string[]): Promise<string | undefined> {
  for (const name of names) if (await hasFiles(join(dir, name))) return name;
  return undefined;
}

/** Whether there is anything but directories below `path`. `lost+found` belongs to the file system. */
export async function hasFiles(path: string): Promise<boolean> {
  const entries = await readdir(path, { withFileTypes: true }).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return [];
    return undefined; // a file, or an unreadable directory
  });
  if (entries === undefined) return true;
  for (const entry of entries) {
    if (entry.name === LOST_AND_FOUND) continue;
    if (!entry.isDirectory() || (await hasFiles(join(path, entry.name)))) return true;
  }
  return false;
}
