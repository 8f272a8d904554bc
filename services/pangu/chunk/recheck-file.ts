import { constants } from 'node:fs';
import { ChunkError } from '../chunk-contract.ts';
import { decodeIdent, encodeTable, fullBlocks, readableRecords, TABLE_OFFSET } from '../core/chunk-format.ts';
import { crc } from '../crc.ts';
import type { ChunkFile } from './chunk-file.ts';
import type { DiskCalls } from './disk.ts';

/**
 * Checks that a chunk's file on disk still matches its state in memory, before the replica is confirmed. Reads of an open chunk use its descriptor
 * and checksums in memory, so they still succeed after the file was deleted or its header damaged; after a restart they would fail.
 * Errors: NoChunk, BadChecksum, DiskFailed.
 */
export async function recheckFile(path: string, file: ChunkFile, disk: DiskCalls): Promise<void> {
  const { chunk, length, sealed, sums } = file;
  const fd = await disk.openFile(path, constants.O_RDONLY);
  try {
    if (length === 0) return; // the header is written with the first bytes
    const page = Buffer.alloc(TABLE_OFFSET);
    await disk.pread(fd, page, 0);
    let isValid = decodeIdent(page, crc)?.chunk === chunk;
    if (isValid && sealed) {
      const [newest] = readableRecords(page, file.capacityBytes, crc);
      const expected = encodeTable(sums, 0, fullBlocks(length));
      const table = Buffer.alloc(expected.length);
      await disk.pread(fd, table, TABLE_OFFSET);
      isValid = newest?.sealed === true && newest.length === length && table.equals(expected);
    }
    // If the chunk was truncated meanwhile, the next check covers it.
    if (!isValid && file.length === length)
      throw new ChunkError('BadChecksum', `the header of chunk ${chunk} is damaged on disk`, { details: { offset: 0 } });
  } finally {
    disk.closeFile(fd);
  }
}
