import { randomBytes } from 'node:crypto';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { ignoreErrno } from '../../services/base/errno.ts';

/** Reads a password, such as Postgres's, from a file that only its owner can read. If the file is missing, creates it with a random password. */
export async function ensurePasswordFile(path: string): Promise<string> {
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  await writeFile(path, randomBytes(18).toString('base64url'), { flag: 'wx', mode: 0o600 }).catch(ignoreErrno('EEXIST'));
  return await readFile(path, 'utf8');
}
