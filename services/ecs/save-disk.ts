import { open, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { newId } from '../base/ids.ts';
import { syncDirectory } from '../base/replace-file.ts';
import { type PanguClient, PanguError } from '../pangu/contract.ts';
import { DISK_CHUNK_BYTES } from './contract.ts';
import { type CopyOptions, writeSparse } from './sparse.ts';

/**
 * Copies a disk in Pangu, from `offset` to its end, to a sparse local file. The file appears, or is replaced, only when it is complete.
 * Errors: EBUSY if the disk is being written, because the copy would mix old and new data.
 */
export async function saveDisk(
  pangu: PanguClient,
  path: string,
  file: string,
  { offset = 0, onProgress, signal }: CopyOptions & { offset?: number } = {},
): Promise<void> {
  const { id, size, state, modifiedAtMs } = await pangu.stat(path);
  const busy = new PanguError('EBUSY', `${path} is being written; copy a snapshot of it`);
  if (state === 'open') throw busy;
  if (offset > size) throw new PanguError('EINVAL', `${path} ends before byte ${offset}`);
  const aside = join(dirname(file), `.${basename(file)}.${newId()}`);
  const disk = await pangu.open(path, 'r', { id });
  try {
    await using local = await open(aside, 'wx', 0o600);
    await local.truncate(size - offset);
    for (let at = offset; at < size; at += DISK_CHUNK_BYTES) {
      signal?.throwIfAborted();
      const bytes = await disk.read(at, DISK_CHUNK_BYTES);
      await writeSparse(local, at - offset, bytes);
      onProgress?.(bytes.length);
    }
    const after = await pangu.stat(path);
    if (after.state === 'open' || after.modifiedAtMs !== modifiedAtMs) throw busy;
    await local.sync();
    await rename(aside, file);
    await syncDirectory(dirname(file));
  } finally {
    await rm(aside, { force: true });
    await disk.close();
  }
}
