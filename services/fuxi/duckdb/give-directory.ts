import { lchown, mkdir, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { RunnerServices } from '../runner/runner-services.ts';

/**
 * Fills a directory where no program can reach it, and then moves it into the program's temporary directory. So a runner that is root never follows
 * a link of the program. @param fill may keep its own files beside the directory
 */
export async function giveDirectory<Result>(
  { scratchDirectory, tmpDirectory, sandbox }: RunnerServices,
  name: string,
  fill: (directory: string) => Promise<Result>,
): Promise<Result> {
  const parent = join(scratchDirectory, name);
  const directory = join(parent, 'given');
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const result = await fill(directory);
  if (sandbox)
    for (const path of ['.', ...(await readdir(directory, { recursive: true }))])
      await lchown(join(directory, path), sandbox.uid, sandbox.uid);
  await rename(directory, join(tmpDirectory, name));
  await rm(parent, { recursive: true });
  return result;
}
