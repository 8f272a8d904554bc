/** File helpers for the certificate authority and the hosts' keys: atomic replacement, and a check of the permissions. */
import { stat } from 'node:fs/promises';
import { replaceFile as replaceAny } from '../../base/replace-file.ts';
import { shellWord } from '../../base/shell-words.ts';
import { ZhongkuiError } from '../contract.ts';
import { assertReplaceable } from '../keys/private-file.ts';

/** Replaces the file atomically. Errors: KeyUnsafe, if the path is not a regular file. */
export async function replaceFile(path: string, content: string): Promise<void> {
  await assertReplaceable(path);
  await replaceAny(path, content);
}

/** Errors: KeyUnsafe, if other users can read the file or own it. */
export async function assertPrivate(path: string): Promise<void> {
  const { mode, uid } = await stat(path);
  if ((mode & 0o077) !== 0)
    throw new ZhongkuiError('KeyUnsafe', `${path} can be read by other users: chmod 600 ${shellWord(path)}`, { details: { path } });
  const self = process.geteuid?.();
  if (self !== undefined && self !== 0 && uid !== self)
    throw new ZhongkuiError('KeyUnsafe', `${path} belongs to another user`, { details: { path } });
}
