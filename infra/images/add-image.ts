/** For `feitian ecs image`: turns a source of any format into a raw disk, and stores that in Pangu as an image for ECS guests. */
import { open, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode, ignoreCodes } from '../../services/base/errors.ts';
import { DISK_BYTES_MAX, DISK_CHUNK_BYTES, EcsError, IMAGES_DIRECTORY, MIB } from '../../services/ecs/contract.ts';
import { HEAD_BYTES } from '../../services/ecs/core/disk-layout.ts';
import { type Image, layoutOf } from '../../services/ecs/images.ts';
import { writeSparse } from '../../services/ecs/sparse.ts';
import { checkDiskBytes, checkNameIsFree, cloneImage, storeImage } from '../../services/ecs/store-image.ts';
import type { PanguClient } from '../../services/pangu/contract.ts';
import { say } from '../terminal/action.ts';
import { buildDebian, type DebianOptions } from './build-debian.ts';
import { type Bytes, decompress, peek } from './byte-streams.ts';
import { compressionOf, type Format, formatOf } from './image-format.ts';
import { isInPangu, openSource, type Stores, withoutQuery } from './image-source.ts';
import { requirePrograms } from './programs.ts';
import { checkQcow2Header, qcow2ToRaw } from './qcow2.ts';
import { programsForTarToExt4, tarToExt4 } from './tar-to-ext4.ts';
import { inWorkspace, type Workspace, withProgress } from './workspace.ts';

/** Errors: BadImage, ImageExists, ProgramMissing. */
export async function addImage(stores: Stores, name: string, source: string): Promise<Image> {
  const { pangu } = stores;
  await checkCanAdd(pangu, name);
  if (isInPangu(source) && (await canBeCloned(pangu, source))) return cloneImage(pangu, name, source);
  try {
    return await inWorkspace(async (workspace) => {
      const { file, format } = await fetchFile(stores, source, workspace);
      return storeRawDisk(pangu, name, await toRaw(file, format, workspace), workspace);
    });
  } catch (error) {
    throw hasCode(error, 'BadImage') ? new EcsError('BadImage', `${withoutQuery(source)}: ${error.reason}`, { cause: error }) : error;
  }
}

export async function addDebian(pangu: PanguClient, name: string, options: DebianOptions): Promise<Image> {
  await checkCanAdd(pangu, name);
  return inWorkspace(async (workspace) => storeRawDisk(pangu, name, await buildDebian(options, workspace), workspace));
}

/** Members may only read images, so this refuses them before a long download or build. */
async function checkCanAdd(pangu: PanguClient, name: string): Promise<void> {
  await pangu.mkdir(IMAGES_DIRECTORY, { recursive: true });
  await checkNameIsFree(pangu, name);
}

/** Whether a Pangu file is a random-access file with the layout of a guest's disk. Guests' disks, their snapshots and images all have that layout. */
async function canBeCloned(pangu: PanguClient, path: string): Promise<boolean> {
  const { kind, chunkBytes, size } = await pangu.stat(path);
  if (kind !== 'random' || chunkBytes !== DISK_CHUNK_BYTES || size % MIB !== 0 || size > DISK_BYTES_MAX) return false;
  return (await layoutOf(pangu, path).catch(ignoreCodes('BadImage'))) !== undefined;
}

/** Returns the source as an uncompressed local file. Its first bytes are checked before the rest is read. */
async function fetchFile(stores: Stores, name: string, workspace: Workspace): Promise<{ file: string; format: Format }> {
  const finished = new AbortController();
  const signal = AbortSignal.any([workspace.signal, finished.signal]);
  try {
    const source = await openSource(stores, name, signal);
    let onProgress: ((bytes: number) => void) | undefined;
    async function* counted(): Bytes {
      for await (const piece of source.bytes) {
        signal.throwIfAborted();
        onProgress?.(piece.length);
        yield piece;
      }
    }
    const outer = await peek(counted(), HEAD_BYTES);
    const compression = compressionOf(outer.head);
    const { head, all } = compression ? await peek(decompress(compression, outer.all, signal), HEAD_BYTES) : outer;
    const format = formatOf(head);
    if (format === 'qcow2') checkQcow2Header(head);
    requirePrograms('convert this image', { raw: [], qcow2: ['qemu-img' as const], tar: programsForTarToExt4() }[format]);
    if (source.file && !compression) return { file: source.file, format };
    const file = join(workspace.directory, 'source');
    await withProgress('reading', source.size, (report) => {
      onProgress = report;
      return writeLocal(all, file);
    });
    return { file, format };
  } finally {
    finished.abort();
  }
}

async function writeLocal(bytes: Bytes, file: string): Promise<void> {
  await using local = await open(file, 'wx');
  let size = 0;
  for await (const piece of bytes) {
    checkDiskBytes(size + piece.length);
    await writeSparse(local, size, piece);
    size += piece.length;
  }
  await local.truncate(size);
}

async function toRaw(file: string, format: Format, workspace: Workspace): Promise<string> {
  if (format === 'raw') return file;
  const raw = join(workspace.directory, 'disk.raw');
  if (format === 'tar') await tarToExt4(file, raw, 0, workspace);
  else {
    say('converting from qcow2 …');
    await qcow2ToRaw(file, raw, workspace.signal);
  }
  return raw;
}

async function storeRawDisk(pangu: PanguClient, name: string, raw: string, { signal }: Workspace): Promise<Image> {
  return withProgress('storing', (await stat(raw)).size, (onProgress) => storeImage(pangu, name, raw, { onProgress, signal }));
}
