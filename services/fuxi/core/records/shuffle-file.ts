/**
 * The file in which an attempt stores its output for the next task: one run (records sorted by key) per partition, and an index at the end, because
 * the lengths are known only then. Spills (temporary files of records that did not fit in memory) have the same format.
 *
 *     file   = run{partitions} index footer
 *     index  = (offset: u64, length: u64, records: u64){partitions}       all numbers little-endian
 *     footer = see shuffle-footer.ts; the entries are the partitions
 *
 * To get one partition, a reader reads the end of the file (the footer, and usually the whole index) and then one range. There is no checksum: Pangu
 * has its own, and spills are deleted when the process that wrote them ends.
 */
import { viewOf } from '../../../datasets/core/bytes.ts';
import type { Cursor } from '../../../datasets/core/cursor.ts';
import { allocate, borrow, giveBack } from '../../../datasets/core/memory.ts';
import type { Sampler } from './sampled-file.ts';
import { corruptShuffleFile, FOOTER_BYTES, readFooter, readU64, writeFooter, writeU64 } from './shuffle-footer.ts';
import { RECORD_HEADER_BYTES_MAX, writeRecord } from './sorted-run.ts';

const VERSION = 1;
const ENTRY_BYTES = 24;
/** Large enough that the cost per write does not matter. */
const BLOCK_BYTES = 1 << 20;

export interface RunExtent {
  offset: number;
  length: number;
  records: number;
}

/**
 * Yields the file's bytes in blocks, each valid until the next is requested, and returns the runs. With a `sampler`, the only partition is written as
 * a sampled file (sampled-file.ts).
 */
export function* encodeShuffle(
  partitions: number,
  partition: (number: number) => Cursor,
  sampler?: Sampler,
): Generator<Uint8Array, { runs: RunExtent[]; bytes: number }> {
  const block = borrow(BLOCK_BYTES);
  const runs: RunExtent[] = [];
  let written = 0;
  let used = 0;
  let sampleFrom = sampler ? 0 : Number.POSITIVE_INFINITY;
  for (let number = 0; number < partitions; number++) {
    const cursor = partition(number);
    const offset = written + used;
    let records = 0;
    while (cursor.next()) {
      const { key, keyStart, keyEnd, value, valueStart, valueEnd } = cursor;
      const bytesNeeded = RECORD_HEADER_BYTES_MAX + keyEnd - keyStart + valueEnd - valueStart;
      if (written + used >= sampleFrom) sampleFrom = sampler!.take(written + used, key, keyStart, keyEnd);
      if (bytesNeeded > BLOCK_BYTES - used) {
        yield block.subarray(0, used);
        written += used;
        used = 0;
      }
      if (bytesNeeded > BLOCK_BYTES) {
        const largeBlock = allocate(bytesNeeded);
        const length = writeRecord(key, keyStart, keyEnd, value, valueStart, valueEnd, largeBlock, 0);
        yield largeBlock.subarray(0, length);
        written += length;
      } else {
        used = writeRecord(key, keyStart, keyEnd, value, valueStart, valueEnd, block, used);
      }
      records++;
    }
    runs.push({ offset, length: written + used - offset, records });
  }
  yield block.subarray(0, used);
  written += used;
  const tail = sampler?.tail(written) ?? encodeTail(runs, written);
  yield tail;
  giveBack(block);
  return { runs, bytes: written + tail.length };
}

/** The index and the footer, which follow the runs. */
export function encodeTail(runs: readonly RunExtent[], indexOffset: number): Uint8Array {
  const tail = new Uint8Array(runs.length * ENTRY_BYTES + FOOTER_BYTES);
  const view = viewOf(tail);
  runs.forEach(({ offset, length, records }, i) => {
    writeU64(view, i * ENTRY_BYTES, offset);
    writeU64(view, i * ENTRY_BYTES + 8, length);
    writeU64(view, i * ENTRY_BYTES + 16, records);
  });
  writeFooter(view, runs.length * ENTRY_BYTES, { indexOffset, entries: runs.length }, VERSION);
  return tail;
}

/** The position of a partition's index entry in a file of `fileBytes`. */
export function entryPosition(fileBytes: number, partitions: number, partition: number): number {
  return fileBytes - FOOTER_BYTES - (partitions - partition) * ENTRY_BYTES;
}

/** Reads a partition's index entry from `tail`, the file's last bytes. Returns `'short'` if the entry is before them: see `entryPosition`. */
export function decodeTail(
  tail: Uint8Array,
  fileBytes: number,
  partition: number,
): { run: RunExtent } | { run: 'short'; partitions: number } {
  const { entries: partitions } = readFooter(tail, VERSION);
  if (partition >= partitions) throw corruptShuffleFile(`it has ${partitions} partitions, but partition ${partition} was requested`);
  const at = tail.length - FOOTER_BYTES - (partitions - partition) * ENTRY_BYTES;
  if (at < 0) return { run: 'short', partitions };
  const view = viewOf(tail);
  const run = { offset: readU64(view, at), length: readU64(view, at + 8), records: readU64(view, at + 16) };
  if (run.offset + run.length > fileBytes - FOOTER_BYTES) throw corruptShuffleFile('a run extends beyond its end');
  return { run };
}
