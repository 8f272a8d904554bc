import { constants } from 'node:fs';
import { decodeState, RANDOM_BLOCK_BYTES, randomDataOffset, regionOffset, STATE_BYTES } from '../../core/random-format.ts';
import { crc } from '../../crc.ts';
import { closeFile, fileBytes, openFile, pread } from '../disk.ts';
import type { Expected } from './random-chunk.ts';

/**
 * A quick check of a random chunk's file: its size, and the states of its two regions without their tables. True: the file is in order. False: only the tables can
 * tell, because blocks of zeros are not written and the file may rightly end before them. Errors: NoChunk, DiskFailed.
 */
export async function hasSoundFile(path: string, chunk: string, capacityBytes: number, expected: Partial<Expected>): Promise<boolean> {
  const fd = await openFile(path, constants.O_RDONLY);
  try {
    const states = [];
    for (const turn of [0, 1]) {
      const bytes = Buffer.alloc(STATE_BYTES);
      await pread(fd, bytes, regionOffset(capacityBytes, turn));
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
