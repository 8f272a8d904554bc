import { constants } from 'node:fs';
import { hasCode } from '../../base/errors.ts';
import { ChunkError } from '../chunk-contract.ts';
import { dataOffset, decodeIdent, readableRecords, TABLE_OFFSET } from '../core/chunk-format.ts';
import { crc } from '../crc.ts';
import type { ChunkFile } from './chunk-file.ts';
import { fileBytesAt } from './disk.ts';
import type { ChunkDisk } from './disks/chunk-disk.ts';

/**
 * Checks that a chunk's file is on disk and at least as long as masters recorded. It costs only a few system calls, because it reads the header
 * but not the data; `verify` reads the data too.
 * Errors: NoChunk, BadChecksum, BadRange, DiskFailed.
 */
export async function inspectFile(disk: ChunkDisk, chunk: string, length: number): Promise<void> {
  const { calls } = disk;
  await attributeErrors(disk, async () => {
    const fd = await calls.openFile(disk.pathOf(chunk), constants.O_RDONLY);
    try {
      const page = Buffer.alloc(TABLE_OFFSET);
      await calls.pread(fd, page, 0);
      const ident = decodeIdent(page, crc);
      if (ident?.chunk !== chunk)
        throw new ChunkError('BadChecksum', `the header of chunk ${chunk} is damaged on disk`, { details: { offset: 0 } });
      const [newest] = readableRecords(page, ident.capacityBytes, crc);
      assertLength(chunk, newest?.length ?? 0, length);
      assertFileBytes(chunk, await calls.fileBytes(fd), dataOffset(ident.capacityBytes) + length);
    } finally {
      calls.closeFile(fd);
    }
  });
}

/** Works like `inspectFile`, for a chunk whose file is open: its length is known, and the file is checked by name without another descriptor. */
export async function inspectOpenFile(disk: ChunkDisk, { chunk, capacityBytes, length: known }: ChunkFile, length: number): Promise<void> {
  if (disk.failed) throw disk.failure();
  assertLength(chunk, known, length);
  await attributeErrors(disk, async () =>
    assertFileBytes(chunk, await fileBytesAt(disk.pathOf(chunk)), dataOffset(capacityBytes) + length),
  );
}

function assertLength(chunk: string, found: number, wanted: number): void {
  if (found < wanted) throw new ChunkError('BadRange', `chunk ${chunk} has ${found} bytes of ${wanted}`, { details: { length: found } });
}

function assertFileBytes(chunk: string, found: number, wanted: number): void {
  if (found < wanted) throw new ChunkError('BadRange', `the file of chunk ${chunk} is truncated: it has ${found} of ${wanted} bytes`);
}

/** Runs `check` and attributes its errors to the disk, except for a missing file. */
async function attributeErrors(disk: ChunkDisk, check: () => Promise<void>): Promise<void> {
  try {
    await check();
  } catch (error) {
    throw hasCode(error, 'NoChunk') ? error : disk.recordError(error);
  }
}
