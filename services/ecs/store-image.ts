/** Creates ECS images, the disks that guests are cloned from. An image is published as a Pangu clone, which is atomic and never overwrites. */
import { open } from 'node:fs/promises';
import { hasCode, ignoreCodes } from '../base/errors.ts';
import { newId } from '../base/ids.ts';
import { formatBytes } from '../base/units.ts';
import type { PanguClient, PanguFile } from '../pangu/contract.ts';
import { DISK_BYTES_MAX, DISK_CHUNK_BYTES, EcsError, imagePath, MIB } from './contract.ts';
import { describeImage, findLayout, type Image } from './images.ts';
import { type CopyOptions, dataRuns } from './sparse.ts';

/** Creates an image from a local raw disk file. Errors: BadImage, ImageExists. */
export async function storeImage(pangu: PanguClient, name: string, file: string, { onProgress, signal }: CopyOptions = {}): Promise<Image> {
  await using local = await open(file);
  const read = async (position: number, into: Buffer): Promise<Buffer> =>
    into.subarray(0, (await local.read(into, 0, into.length, position)).bytesRead);
  const { size } = await local.stat();
  checkDiskBytes(size);
  await findLayout((position, length) => read(position, Buffer.alloc(length)), size);

  // The draft (a random-access file) is never closed. So it is never visible, and Pangu removes it if this process dies.
  const draft = await pangu.open(imagePath(`.${newId()}`), 'w', {
    kind: 'random',
    chunkBytes: DISK_CHUNK_BYTES,
    sync: false,
    parents: true,
  });
  try {
    await draft.truncate(Math.ceil(size / MIB) * MIB);
    const buffer = Buffer.alloc(DISK_CHUNK_BYTES);
    for (let position = 0; position < size; ) {
      signal?.throwIfAborted();
      const bytes = await read(position, buffer.subarray(0, size - position));
      if (bytes.length === 0) throw new EcsError('BadImage', 'it became shorter while it was read; try again');
      await Promise.all(dataRuns(bytes).map(({ at, data }) => draft.pwrite(position + at, data)));
      position += bytes.length;
      onProgress?.(bytes.length);
    }
    await draft.sync();
    return await cloneImage(pangu, name, draft);
  } finally {
    await draft.abort().catch(() => {}); // Pangu also removes it when this client is closed
  }
}

/** Creates an image from a disk in Pangu, without copying data. Errors: ImageExists. */
export async function cloneImage(pangu: PanguClient, name: string, disk: string | PanguFile): Promise<Image> {
  const stat = await pangu.clone(disk, imagePath(name), { parents: true }).catch((error) => {
    throw hasCode(error, 'EEXIST') ? imageExists(name) : error;
  });
  return describeImage(pangu, stat);
}

/** Throws ImageExists early, before a long build or upload. */
export async function checkNameIsFree(pangu: PanguClient, name: string): Promise<void> {
  if (await pangu.stat(imagePath(name)).catch(ignoreCodes('ENOENT'))) throw imageExists(name);
}

export function checkDiskBytes(bytes: number): void {
  if (bytes > DISK_BYTES_MAX) throw new EcsError('BadImage', `it is larger than the largest disk, ${formatBytes(DISK_BYTES_MAX)}`);
}

const imageExists = (name: string): EcsError =>
  new EcsError('ImageExists', `there is already an image ${name}; choose another name, or first run: feitian ecs image remove ${name}`);
