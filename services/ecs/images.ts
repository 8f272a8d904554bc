/** ECS images, from which guests are cloned. An image is one random-access file in Pangu with the raw bytes of a disk, and nothing else. */
import { posix } from 'node:path';
import { hasCode, ignoreCodes } from '../base/errors.ts';
import type { FileStat, PanguClient } from '../pangu/contract.ts';
import { EcsError, IMAGES_DIRECTORY, imagePath } from './contract.ts';
import { type DiskLayout, inspectDisk } from './core/disk-layout.ts';

export interface Image extends DiskLayout {
  name: string;
  bytes: number;
  createdAtMs: number;
  /** Why no guest can be created from the image. */
  problem?: string;
}

/** Finds how a disk can be booted: whether it has boot code, and where its root file system is. Errors: BadImage. */
export async function findLayout(read: (position: number, length: number) => Promise<Uint8Array>, size: number): Promise<DiskLayout> {
  const steps = inspectDisk(size);
  let step = steps.next();
  while (!step.done) step = steps.next(await read(step.value.offset, step.value.bytes));
  return step.value;
}

/** Reads the layout of an image, a disk or a snapshot. Errors: ENOENT, BadImage. */
export async function layoutOf(pangu: PanguClient, path: string): Promise<DiskLayout & { bytes: number }> {
  const { id, size: bytes } = await pangu.stat(path);
  const file = await pangu.open(path, 'r', { id });
  try {
    return { ...(await findLayout((position, length) => file.read(position, length), bytes)), bytes };
  } finally {
    await file.close();
  }
}

/** Sorted by name. An invalid or unreadable image is listed with its problem. */
export async function listImages(pangu: PanguClient): Promise<Image[]> {
  const images: Image[] = [];
  if (!(await pangu.stat(IMAGES_DIRECTORY).catch(ignoreCodes('ENOENT')))) return images;
  for await (const file of pangu.readdir(IMAGES_DIRECTORY)) {
    const image = file.type === 'file' ? await describeImage(pangu, file).catch(ignoreCodes('ENOENT')) : undefined;
    if (image) images.push(image);
  }
  return images;
}

export async function describeImage(pangu: PanguClient, { path, kind, size, createdAtMs }: FileStat): Promise<Image> {
  const image = { name: posix.basename(path), bytes: size, createdAtMs, isBootable: false };
  if (kind !== 'random') return { ...image, problem: 'it is an ordinary file; add images with: feitian ecs image add' };
  try {
    return { ...image, ...(await layoutOf(pangu, path)) };
  } catch (error) {
    if (!hasCode(error, 'BadImage', 'EIO')) throw error;
    return { ...image, problem: error.reason };
  }
}

/** Moves an image to the trash. Guests are unaffected, because they have their own clones. Errors: UnknownImage. */
export async function removeImage(pangu: PanguClient, name: string): Promise<void> {
  try {
    await pangu.unlink(imagePath(name));
  } catch (error) {
    if (!hasCode(error, 'ENOENT')) throw error;
    throw new EcsError('UnknownImage', `there is no image ${name}; see the images with: feitian ecs image ls`, { cause: error });
  }
}
