/** Cleans up when Tubo starts after a crash: kills the containers' process groups that are still running, and removes their directories. */
import { readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { killProcessGroup, type ProcessIdentity } from '../../base/process.ts';
import { removeShortTmps } from './short-tmp.ts';

/** @returns the number of process groups that were still running. */
export async function removeLeftovers(containersDirectory: string): Promise<number> {
  const names = await readdir(containersDirectory).catch(() => []);
  const killed = await Promise.all(names.map((name) => killLeftover(join(containersDirectory, name, 'pid'))));
  removeShortTmps(containersDirectory);
  await rm(containersDirectory, { recursive: true, force: true, maxRetries: 10, retryDelay: 50 });
  return killed.filter(Boolean).length;
}

async function killLeftover(pidFile: string): Promise<boolean> {
  let identity: ProcessIdentity;
  try {
    identity = JSON.parse(await readFile(pidFile, 'utf8'));
  } catch {
    return false; // no process started, or Tubo died while writing the file; the group then killed itself (runner/isolation/guard.ts)
  }
  return killProcessGroup(identity.pid, identity.startTime);
}
