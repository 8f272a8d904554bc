/** Data directories of a temporary Postgres. Each name includes the owner's pid, so that the leftovers of a killed process can be removed. */
import { createHash } from 'node:crypto';
import { chown, mkdir, mkdtemp, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { processStartTime } from '../../../services/base/process.ts';
import type { UserIds } from '../../../services/base/run-program.ts';

const NAME = /^past-(\d+)-/;

/** Name prefix from a process's pid and start time. Kept short, because a socket path can have at most 104 bytes. */
async function prefixOf(pid: number): Promise<string> {
  const started = createHash('sha256').update((await processStartTime(pid)) ?? '');
  return `past-${pid}-${started.digest('hex').slice(0, 6)}-`;
}

/** Creates a directory that only the Postgres user can enter. */
export async function makeScratchDirectory(parent: string, runAs: UserIds | undefined): Promise<string> {
  await mkdir(parent, { recursive: true, mode: 0o700 });
  const path = await mkdtemp(join(parent, await prefixOf(process.pid)));
  if (runAs) await chown(path, runAs.uid, runAs.gid);
  return path;
}

/** Retries, because a Postgres that is shutting down may still write there. */
export const removeScratchDirectory = (path: string): Promise<void> => rm(path, { recursive: true, force: true, maxRetries: 10 });

/** Removes the scratch directories of processes that have exited. */
export async function removeAbandonedScratch(parent: string): Promise<void> {
  for (const name of await readdir(parent).catch(() => [])) {
    const pid = NAME.exec(name)?.[1];
    if (pid !== undefined && !name.startsWith(await prefixOf(Number(pid)))) await removeScratchDirectory(join(parent, name));
  }
}
