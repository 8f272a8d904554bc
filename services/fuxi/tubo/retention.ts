/** Deletes old data of jobs from the node: logs of attempts, with one directory per job run, fetched packages and images, and libraries. */
import { lstat, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { removeUntrusted } from '../../base/untrusted-files.ts';
import type { Libraries } from '../../libraries/client.ts';

/** One week, so that on Monday the logs of Friday still exist. */
export const KEEP_MS = 7 * 24 * 3_600_000;
const SWEEP_MS = 3_600_000;

/** Removes everything that has not changed for `KEEP_MS` and is not `inUse`: now, and then every hour. @returns a function that stops it. */
export function startRetentionSweeps(
  directories: string[],
  inUse: () => ReadonlySet<string>,
  onError: (error: unknown) => void,
  libraries: Libraries,
): () => void {
  const sweep = (): void => {
    for (const directory of directories) removeOld(directory, Date.now() - KEEP_MS, inUse()).catch(onError);
    libraries.sweep(Date.now() - KEEP_MS).catch(onError);
  };
  sweep();
  const timer = setInterval(sweep, SWEEP_MS);
  timer.unref();
  return () => clearInterval(timer);
}

/** `inUse`: names in the directory to keep, such as the logs of a running program that has printed nothing for a week. */
export async function removeOld(directory: string, beforeMs: number, inUse: ReadonlySet<string> = new Set()): Promise<void> {
  const names = await readdir(directory).catch(() => []);
  for (const name of names) {
    const path = join(directory, name);
    if (!inUse.has(name) && (await isOld(path, beforeMs))) await removeUntrusted(path);
  }
}

/** Whether a file, or a directory with everything below it, was last changed before `beforeMs`. */
async function isOld(path: string, beforeMs: number): Promise<boolean> {
  const found = await lstat(path).catch(() => undefined);
  if (!found || found.mtimeMs >= beforeMs) return false;
  if (found.isDirectory()) for (const name of await readdir(path)) if (!(await isOld(join(path, name), beforeMs))) return false;
  return true;
}
