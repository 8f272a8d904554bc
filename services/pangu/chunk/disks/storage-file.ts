import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ignoreErrno } from '../../../base/errno.ts';
import { replaceFile } from '../../../base/replace-file.ts';
import { type StorageMark, storageMarkSchema } from '../../core/storage-mark.ts';

/** File next to `disk.json` with the disk's storage mark: the id of the database that it belongs to, and the last generation seen. */
export const STORAGE_FILE = 'storage.json';

/** `path`: the disk's directory. Returns undefined if the file does not exist, and throws if it exists but cannot be read. */
export async function readStorageMark(path: string): Promise<StorageMark | undefined> {
  const text = await readFile(join(path, STORAGE_FILE), 'utf8').catch(ignoreErrno('ENOENT'));
  return text === undefined ? undefined : storageMarkSchema.parse(JSON.parse(text));
}

export async function writeStorageMark(path: string, mark: StorageMark): Promise<void> {
  await replaceFile(join(path, STORAGE_FILE), `${JSON.stringify(mark)}\n`, { mode: 0o640 });
}
