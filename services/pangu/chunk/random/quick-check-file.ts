import { constants } from 'node:fs';
import { decodeState, RANDOM_BLOCK_BYTES, randomDataOffset, regionOffset, STATE_BYTES } from '../../core/random-format.ts';
import { crc } from '../../crc.ts';
import { closeFile, fileBytes, openFile, pread } from '../disk.ts';
import type { Expected } from './random-chunk.ts';

/**
 * Checks the file of a random-access chunk without reading data or checksum tables: only its size, and its two state headers, which are written in
 * turn. True means valid. False is inconclusive: blocks of zeros are not written, so a valid file may be shorter. Errors: NoChunk, DiskFailed.
 */
export async function quickCheckFile(path: string, chunk: string, capacityBytes: number, expected: Partial<Expected>): Promise<boolean> {
  const fd = await openFile(path, constants.O_RDONLY);
  try {
    const states = [];
    for (const slot of [0, 1]) {
      const bytes = Buffer.alloc(STATE_BYTES);
      await pread(fd, bytes, regionOffset(capacityBytes, slot));
      states.push(decodeState(bytes, crc));
    }
    const [newest, older] = states.filter((state) => state !== undefined).sort((a, b) => b.sequence - a.sequence);
    if (newest?.chunk !== chunk || newest.capacityBytes !== capacityBytes) return false;
    if (newest.version !== (expected.version ?? newest.version) || newest.stamp < (expected.stampMin ?? 0)) return false;
    if (!older && newest.sequence > 1) return false;
    const blocks = Math.ceil(newest.end / RANDOM_BLOCK_BYTES);
    return (await fileBytes(fd)) >= randomDataOffset(capacityBytes) + blocks * RANDOM_BLOCK_BYTES;
  } finally {
    closeFile(fd);
  }
}
