import { posix } from 'node:path';
import type { Command } from 'commander';
import { hasCode } from '../../../services/base/errors.ts';
import { type PanguClient, PanguError } from '../../../services/pangu/contract.ts';
import { parsePath } from '../../../services/pangu/core/path.ts';
import { isInTrash } from '../../../services/pangu/core/trash.ts';
import { onPangu, withPangu } from '../../connect/cluster.ts';
import { say } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { verb } from '../shared/verb.ts';
import { splitPaths } from './fs-copy.ts';
import { childPath, expandGlob, statIfExists } from './pangu-paths.ts';

interface RemoveOptions {
  recursive?: boolean;
  force?: boolean;
  skipTrash?: boolean;
}

/** `feitian fs mkdir`, `mv`, `clone` and `rm`: the commands that change the namespace. A file "of kind random" is a random-access file. */
export function registerNames(fs: Command): void {
  verb(fs, 'mkdir <paths...>', 'make directories', 'feitian fs mkdir -p /data/2026/11')
    .option('-p, --parents', 'also create missing parents; no error if a directory exists')
    .run(onPangu, async (pangu, paths: string[], { parents = false }: VerbOptions & { parents?: boolean }) => {
      for (const path of paths) {
        await pangu.mkdir(path, { recursive: parents }).catch((error) => {
          if (!hasCode(error, 'ENOENT') || parents) throw error;
          throw new PanguError('ENOENT', `${error.reason}; -p also creates parents`, { cause: error });
        });
      }
      return { made: paths };
    });

  verb(
    fs,
    'mv <paths...>',
    'rename, or move into a directory: <source…> <destination>; an existing file is replaced',
    'feitian fs mv /out /results/monday',
  ).answer(async (paths: string[], { dir }: VerbOptions) => {
    const { sources, destination } = splitPaths(paths);
    return { moved: await withPangu(dir, (pangu) => move(pangu, sources, destination)) };
  });

  verb(
    fs,
    'clone <from> <to>',
    'copy a closed file of kind random without copying its data; the two share their chunks until one is written to',
    'feitian fs clone /disks/base /disks/dev',
  ).answer(async (from: string, to: string, { dir }: VerbOptions) => {
    const { path, size } = await withPangu(dir, (pangu) => pangu.clone(from, to, { parents: true }));
    return { from, to: path, size };
  });

  verb(
    fs,
    'rm <paths...>',
    'move files to the trash (feitian fs trash brings them back); with -r also directories and everything below them',
    'feitian fs rm -r /out',
  )
    .option('-r, --recursive', 'also directories, with everything below them')
    .option('-f, --force', 'no error if a path does not exist')
    .option('--skip-trash', 'delete permanently instead of moving to the trash')
    .run(onPangu, async (pangu, paths: string[], options: VerbOptions & RemoveOptions) => ({
      removed: await remove(pangu, paths, options),
    }));
}

/** Checks all paths before it removes the first, so that a mistake in one of them removes nothing. */
async function remove(
  pangu: PanguClient,
  paths: string[],
  { recursive = false, force = false, skipTrash = false }: RemoveOptions,
): Promise<string[]> {
  const found = new Map<string, 'file' | 'directory'>();
  for (const path of paths) {
    const named = await expandGlob(pangu, path).catch((error) => {
      if (force && hasCode(error, 'ENOENT')) return [];
      throw error;
    });
    for (const { path: each, type } of named) found.set(each, type);
  }
  for (const [path, type] of found) {
    if (path === '/') throw new PanguError('EINVAL', 'the root cannot be removed; use /* for everything in it');
    if (type === 'directory' && !recursive)
      throw new Error(`EISDIR: ${path} is a directory (add -r to remove it with everything below it)`);
  }
  const removed: string[] = [];
  const directories: string[] = [];
  for (const [path, type] of found) {
    if (directories.some((above) => path.startsWith(`${above}/`))) continue;
    if (type === 'directory') directories.push(path);
    await pangu.rm(path, { recursive, force, skipTrash });
    removed.push(path);
  }
  const hasTrashed = !skipTrash && removed.some((path) => !isInTrash(parsePath(path).names));
  // The files are removed, so a failure of this question must not fail the command.
  if (hasTrashed && (await pangu.trashNeedsEmptying().catch(() => false)))
    say('disks are almost full, and removed files still take space in the trash. To delete them permanently: feitian fs trash empty');
  return removed;
}

async function move(pangu: PanguClient, sources: string[], destination: string): Promise<{ from: string; to: string }[]> {
  const found = (await Promise.all(sources.map((source) => expandGlob(pangu, source)))).flat();
  const existing = await statIfExists(pangu, destination);
  const into = existing?.type === 'directory';
  if (!into && (found.length > 1 || destination.endsWith('/')))
    throw new PanguError(existing ? 'ENOTDIR' : 'ENOENT', `${destination} is ${existing ? 'not a' : 'no'} directory`);
  const moves = found.map(({ path }) => ({ from: path, to: into ? childPath(destination, posix.basename(path)) : destination }));
  const duplicate = moves.find(({ to }, i) => moves.findIndex((other) => other.to === to) !== i);
  if (duplicate) throw new PanguError('EEXIST', `two sources would both become ${duplicate.to}`);
  for (const { from, to } of moves) await pangu.rename(from, to);
  return moves;
}
