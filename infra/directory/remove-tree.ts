import { lstat, readdir, rm, rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import { inParallel } from '../../services/base/in-parallel.ts';
import { LOST_AND_FOUND } from './layout.ts';

const CONCURRENCY = 16;

/** How often the removal is tried, because a process that was just killed can still have created a file. */
const TRIES = 5;

/** Removes a file, or a directory tree. A mount point in the tree is emptied but stays, with its `lost+found`. @returns whether the path is gone */
export async function removeTree(path: string): Promise<boolean> {
  const found = await lstat(path).catch(() => undefined);
  if (!found?.isDirectory()) {
    await rm(path, { force: true });
    return true;
  }
  for (let tries = 0; tries < TRIES; tries++) {
    if (!(await removeContents(path))) return false;
    if (await removeEmpty(path)) return true;
  }
  return false;
}

async function removeContents(path: string): Promise<boolean> {
  const entries = await readdir(path, { withFileTypes: true });
  const always = (): boolean => true;
  await inParallel(
    entries,
    CONCURRENCY,
    async (entry) => {
      if (!entry.isDirectory()) await rm(join(path, entry.name), { force: true });
    },
    always,
  );
  let all = true;
  for (const entry of entries.filter((each) => each.isDirectory())) {
    if (entry.name === LOST_AND_FOUND || !(await removeTree(join(path, entry.name)))) all = false;
  }
  return all;
}

/** Removes an empty directory, unless it is a mount point. @returns whether it is gone */
export async function removeEmpty(path: string): Promise<boolean> {
  try {
    await rmdir(path);
    return true;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT') return true;
    if (code === 'EBUSY' || code === 'ENOTEMPTY' || code === 'EEXIST') return false;
    throw error;
  }
}
