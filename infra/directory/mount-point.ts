/** Helpers for directories that may be mount points, such as a database's own disk. Only a mount point's contents can be moved or removed. */

import { lstat, readdir, readFile, realpath, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { ignoreErrno } from '../../services/base/errno.ts';
import { LOST_AND_FOUND } from './layout.ts';

/** The entries of a directory, except `lost+found`; none if it does not exist. */
export async function listDirectory(path: string): Promise<string[]> {
  const names = (await readdir(path).catch(ignoreErrno('ENOENT'))) ?? [];
  return names.filter((name) => name !== LOST_AND_FOUND);
}

export async function isMountPoint(path: string): Promise<boolean> {
  const found = await lstat(path).catch(() => undefined);
  if (!found?.isDirectory()) return false;
  const real = await realpath(path);
  if (found.dev !== (await stat(dirname(real))).dev) return true;
  // A bind mount can be on the same device, so also check the mount table. Only Linux has it, and writes spaces in it as \040.
  const mounts = await readFile('/proc/self/mountinfo', 'utf8').catch(() => '');
  const mountPointOf = (line: string): string | undefined =>
    line.split(' ')[4]?.replaceAll(/\\(\d{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
  return mounts.split('\n').some((line) => mountPointOf(line) === real);
}
