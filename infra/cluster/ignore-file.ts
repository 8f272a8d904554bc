import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ignoreErrno } from '../../services/base/errno.ts';

/** The `.gitignore` that keeps a local cluster's directory, which contains keys, out of the git repository around it. */
const CONTENT = '# Written by feitian: this directory has keys and data of a cluster.\n*\n';

export const IGNORE_FILE = '.gitignore';

/** Writes the file unless it exists. */
export async function keepOutOfGit(dir: string): Promise<void> {
  await mkdir(dir, { recursive: true, mode: 0o700 });
  await writeFile(join(dir, IGNORE_FILE), CONTENT, { flag: 'wx' }).catch(ignoreErrno('EEXIST'));
}

/** Whether the `.gitignore` in `dir` is the one that we wrote. */
export async function isOurIgnoreFile(dir: string): Promise<boolean> {
  return (await readFile(join(dir, IGNORE_FILE), 'utf8').catch(() => '')) === CONTENT;
}
