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
  const { id, size, state, chunkBytes, modifiedAtMs } = await pangu.stat(path);
  const busy = new PanguError('EBUSY', `${path} is being written; copy a snapshot of it`);
  if (state === 'open') throw busy;
  if (offset > size) throw new PanguError('EINVAL', `${path} ends before byte ${offset}`);
  const tempFile = join(dirname(file), `.${basename(file)}.${newId()}`);
  const disk = await pangu.open(path, 'r', { id });
  try {
    await using local = await open(tempFile, 'wx', 0o600);
    await local.truncate(size - offset);
    let done = offset;
    // Only chunks that were ever written exist.
    for (const chunk of await pangu.locate(path)) {
      const end = Math.min(chunk.offset + chunkBytes, size);
      for (let at = Math.max(chunk.offset, done); at < end; at = done) {
        signal?.throwIfAborted();
        const length = Math.min(DISK_CHUNK_BYTES, end - at);
        await writeSparse(local, at - offset, await disk.read(at, length));
        onProgress?.(at + length - done);
        done = at + length;
      }
    }
    onProgress?.(size - done);
    const after = await pangu.stat(path);
    if (after.id !== id || after.state === 'open' || after.modifiedAtMs !== modifiedAtMs) throw busy;
    await local.sync();
    await rename(tempFile, file);
    await syncDirectory(dirname(file));
  } finally {
    await rm(tempFile, { force: true });
    await disk.close();
  }
}
