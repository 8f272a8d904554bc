import { randomBytes } from 'node:crypto';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { unlessErrno } from '../../services/base/errno.ts';

/** Returns the password in a file that only its owner can read. Creates it at the first start. */
export async function ensurePasswordFile(path: string): Promise<string> {
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  await writeFile(path, randomBytes(18).toString('base64url'), { flag: 'wx', mode: 0o600 }).catch(unlessErrno('EEXIST'));
  return await readFile(path, 'utf8');
}
