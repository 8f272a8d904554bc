import { execFile } from 'node:child_process';
import { open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { inParallel } from '../../base/in-parallel.ts';
import { syncDirectory } from '../../base/replace-file.ts';

/** Concurrent fsyncs. A disk syncs several files in about the time of one. */
const AT_ONCE = 16;

/** Above this many files, syncing the whole file system is faster than syncing each file. */
const FILES_SYNCED_SINGLY_MAX = 200;

/** Syncs a directory with everything below it to disk. After that, a rename makes only complete data visible. */
export async function syncTree(directory: string): Promise<void> {
  const entries = await readdir(directory, { withFileTypes: true, recursive: true });
  const below = (wanted: 'isFile' | 'isDirectory'): string[] =>
    entries.filter((entry) => entry[wanted]()).map((entry) => join(entry.parentPath, entry.name));
  const files = below('isFile');
  if (files.length > FILES_SYNCED_SINGLY_MAX && (await syncFileSystem(directory))) return;
  await inParallel(files, AT_ONCE, syncPath);
  await inParallel([directory, ...below('isDirectory')], AT_ONCE, syncDirectory);
}

/** @returns false if the system has no `sync --file-system`, or it failed */
function syncFileSystem(directory: string): Promise<boolean> {
  return new Promise((resolve) => execFile('sync', ['--file-system', directory], (error) => resolve(!error)));
}

async function syncPath(path: string): Promise<void> {
  await using handle = await open(path, 'r');

  await handle.sync();
}
