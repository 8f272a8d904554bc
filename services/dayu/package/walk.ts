import { lstat, readdir, readlink } from 'node:fs/promises';
import { join } from 'node:path';
import type { ArchiveEntry } from '../core/archive.ts';

export interface FoundEntry extends ArchiveEntry {
  executable: boolean;
  mtime?: Date | undefined;
}

/** A directory that is refused is not entered. */
export type EntryFilter = (entry: FoundEntry) => boolean;

/**
 * Lists the entries of a directory for a package, sorted by name, each directory before its contents. Leaves out `.git`, the cache of `node_modules`,
 * and the data and keys of a cluster (`.feitian`).
 */
export async function* walk(root: string, isWanted: EntryFilter = () => true, subdirectory = ''): AsyncGenerator<FoundEntry> {
  const names = (await readdir(join(root, subdirectory))).sort();
  for (const name of names) {
    if (name === '.git' || name === '.feitian' || (name === '.cache' && /(^|\/)node_modules$/.test(subdirectory))) continue;
    const path = subdirectory === '' ? name : `${subdirectory}/${name}`;
    const entry = await entryOf(root, path);
    if (!isWanted(entry)) continue;
    yield entry;
    if (entry.kind === 'directory') yield* walk(root, isWanted, path);
  }
}

async function entryOf(root: string, path: string): Promise<FoundEntry> {
  const found = await lstat(join(root, path));
  const executable = (found.mode & 0o100) !== 0;
  if (found.isDirectory()) return { path, kind: 'directory', bytes: 0, executable };
  if (found.isSymbolicLink()) return { path, kind: 'symlink', bytes: 0, target: await readlink(join(root, path)), executable };
  return { path, kind: found.isFile() ? 'file' : 'other', bytes: found.size, executable };
}
