/**
 * Reads and writes files that only their owner may access. The permissions are also checked when a file is read. If other users could have read a
 * key, it is rejected, so that the mistake is found early.
 */
import { constants } from 'node:fs';
import { type FileHandle, mkdir, open, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { decodeText } from '../../base/decode-text.ts';
import { ignoreErrno } from '../../base/errno.ts';
import { messageOf } from '../../base/errors.ts';
import { createFile, replaceFile } from '../../base/replace-file.ts';
import { shellWord } from '../../base/shell-words.ts';
import { ZhongkuiError } from '../contract.ts';

const FILE_BYTES_MAX = 256 * 1024;

/** Errors: KeyUnsafe, NoSuchKey, KeyMalformed. */
export function readPrivateFile(path: string): Promise<string> {
  return readChecked(path, 0o077, 'so other users can read it');
}

/** The list of trusted keys is not secret, but only its owner may write it. */
export function readTrustedFile(path: string): Promise<string> {
  return readChecked(path, 0o022, 'so other users can write it');
}

async function readChecked(path: string, forbidden: number, problem: string): Promise<string> {
  const file = await openRegularFile(path);
  try {
    // Check the open file, so that nobody can replace it between the check and the read.
    const { mode, uid, size } = await file.stat();
    if (!isOwn(uid)) throw new ZhongkuiError('KeyUnsafe', `${path} belongs to user ${uid}, not to the current user`);
    if ((mode & forbidden) !== 0)
      throw new ZhongkuiError(
        'KeyUnsafe',
        `${path} has the mode ${(mode & 0o777).toString(8)}, ${problem}: chmod ${forbidden === 0o077 ? '600' : 'go-w'} ${shellWord(path)}`,
      );
    await checkDirectory(dirname(path));
    if (size > FILE_BYTES_MAX) throw new ZhongkuiError('KeyMalformed', `${path} is longer than ${FILE_BYTES_MAX} bytes`);
    return textOf(await file.readFile(), path);
  } finally {
    await file.close();
  }
}

function textOf(bytes: Uint8Array, path: string): string {
  try {
    return decodeText(bytes);
  } catch (error) {
    throw new ZhongkuiError('KeyMalformed', `${path}: ${messageOf(error)}`);
  }
}

async function openRegularFile(path: string): Promise<FileHandle> {
  try {
    // Non-blocking, because opening a pipe could otherwise wait forever.
    const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
    if ((await file.stat()).isFile()) return file;
    await file.close();
    throw new ZhongkuiError('KeyMalformed', `${path} is not a regular file`);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') throw new ZhongkuiError('NoSuchKey', `${path} does not exist`);
    if (error instanceof ZhongkuiError) throw error;
    throw new ZhongkuiError('KeyUnsafe', `${path} cannot be read: ${messageOf(error)}`);
  }
}

/**
 * Other users who can write the directory could replace the file, even if they can't read it. Directories with the sticky bit, such as /tmp, are allowed,
 * because there only the owner can replace a file.
 */
async function checkDirectory(path: string): Promise<void> {
  const { mode, uid } = await stat(path === '' ? '.' : path);
  const sticky = (mode & 0o1000) !== 0;
  if (((mode & 0o022) !== 0 && !sticky) || !(isOwn(uid) || uid === 0))
    throw new ZhongkuiError('KeyUnsafe', `other users can write the directory ${path}, which contains a key: chmod 700 ${shellWord(path)}`);
}

const isOwn = (uid: number): boolean => process.geteuid === undefined || uid === process.geteuid();

/**
 * Replaces a file atomically and syncs it to disk. `fresh`: only creates a new file, and fails with KeyExists otherwise. Errors: KeyUnsafe, if the path is
 * not a regular file.
 */
export async function writePrivateFile(
  path: string,
  content: string | Uint8Array,
  options: { fresh?: boolean; mode?: number } = {},
): Promise<void> {
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  const { fresh = false, mode = 0o600 } = options;
  if (fresh) {
    if (!(await createFile(path, content, { mode }))) throw new ZhongkuiError('KeyExists', `${path} already exists`);
    return;
  }
  await assertReplaceable(path);
  await replaceFile(path, content, { mode });
}

/** Keeps a device or a pipe from being replaced by a file. Errors: KeyUnsafe. */
export async function assertReplaceable(path: string): Promise<void> {
  const found = await stat(path).catch(ignoreErrno('ENOENT'));
  if (found && !found.isFile()) throw new ZhongkuiError('KeyUnsafe', `${path} is not a regular file and was not replaced`);
}
