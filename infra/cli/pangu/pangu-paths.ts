/** Path helpers for the `feitian fs` commands: expands globs and walks directories in Pangu. */
import { ignoreCodes } from '../../../services/base/errors.ts';
import { type FileStat, type PanguClient, PanguError } from '../../../services/pangu/contract.ts';
import { TRASH_PATH } from '../../../services/pangu/core/trash.ts';

/** Joins without `posix.join`, which would turn `pangu://` into `pangu:/`. */
export const childPath = (directory: string, name: string): string => `${directory.replace(/\/+$/, '')}/${name}`;

const isPattern = (path: string): boolean => /[*?[\]{}\\]/.test(path);

/** The files that a path or glob matches. An exact name wins, so that names printed by `ls` need no escaping. Wildcards do not match the trash. */
export async function expandGlob(pangu: PanguClient, pattern: string): Promise<FileStat[]> {
  if (!isPattern(pattern)) return [await pangu.stat(pattern)];
  const named = await statIfExists(pangu, pattern);
  if (named) return [named];
  const found = await pangu.glob(pattern, { directories: true });
  if (found.length === 0) throw new PanguError('ENOENT', `nothing matches ${pattern}`);
  return found;
}

export async function statIfExists(pangu: PanguClient, path: string): Promise<FileStat | undefined> {
  return await pangu.stat(path).catch(ignoreCodes('ENOENT'));
}

/** Returns the file unless it is missing or open for writing. */
export async function closedFile(pangu: PanguClient, path: string): Promise<FileStat | undefined> {
  const found = await statIfExists(pangu, path);
  return found?.type === 'file' && found.state === 'closed' ? found : undefined;
}

/** The entries of a directory without the trash, so that removed files are not copied or changed with the rest. */
export async function* childrenOf(pangu: PanguClient, directory: string): AsyncGenerator<FileStat> {
  for await (const entry of pangu.readdir(directory)) if (entry.path !== TRASH_PATH) yield entry;
}

/** Files and directories that the patterns match; with `recursive` also everything below, each entry after its directory. */
export async function* walkEntries(pangu: PanguClient, patterns: readonly string[], recursive: boolean): AsyncGenerator<FileStat> {
  for (const pattern of patterns) for (const found of await expandGlob(pangu, pattern)) yield* below(pangu, found, recursive);
}

async function* below(pangu: PanguClient, entry: FileStat, recursive: boolean): AsyncGenerator<FileStat> {
  yield entry;
  if (entry.type === 'directory' && recursive) for await (const child of childrenOf(pangu, entry.path)) yield* below(pangu, child, true);
}

/** Like `walkEntries`, but yields only files. Without `recursive`, a directory is an error. */
export async function* walkFiles(pangu: PanguClient, patterns: readonly string[], recursive: boolean): AsyncGenerator<FileStat> {
  for await (const entry of walkEntries(pangu, patterns, recursive)) {
    if (entry.type === 'file') yield entry;
    else if (!recursive) throw new Error(`EISDIR: ${entry.path} is a directory (add -R for all files below it)`);
  }
}
