/**
 * Format of the write-ahead journal for chunks of random-access files. A checkpoint later copies the journal's changes to the chunk files.
 * - There are two segments, which are used alternately. A segment starts with two copies of its header, followed by the records of one *generation*
 *   (one use of the segment). Each record starts at a sector boundary, and has a *head* (its fields, the chunk id and checksums), then whole blocks.
 * - So replaying a record does not depend on the old content: a block that was only partly overwritten at a power failure is written again, and
 *   replaying all records from any older state results in the newest state.
 * - A segment is reused only when all its blocks are on disk in their chunk files. Its header with the next generation is on disk before its first
 *   record is written, so leftover records are recognised by their old generation.
 * - Reading ends at the first invalid record. Normally that is an incomplete write that was never acknowledged. But if a later record (`syncedBytes`)
 *   or the header of the next generation (`previousBytes`) shows that more had been on disk, the journal is damaged.
 */
import type { Crc } from './blocks.ts';
import { RANDOM_BLOCK_BYTES } from './random-format.ts';

export const SECTOR_BYTES = 512;
/** A larger segment means fewer checkpoints and fewer writes of hot blocks, but all of it is kept in memory, and read when the server starts. */
export const SEGMENT_BYTES_DEFAULT = 32 * 1024 * 1024;
/** The space of this many segments stays free on a disk, so that the blocks in the journal can always be written to the chunk files. */
export const SPARE_SEGMENTS = 3;
/** The two headers are in separate pages, so that a partial write cannot damage both. */
export const RECORDS_OFFSET = 8192;
const HEADER_PAGE_BYTES = 4096;
const HEADER_MAGIC = 0x46544a48;
const RECORD_MAGIC = 0x46544a52;
/** Size of the fields of a record's head before the chunk id. */
const FIXED_BYTES = 48;
const STAMP_BYTES = 8;

export const RECORD_KINDS = ['make', 'write', 'cut', 'version', 'delete'] as const;
export type RecordKind = (typeof RECORD_KINDS)[number];

/** One change of one chunk, with the chunk's version, stamp (write sequence number) and end offset afterwards. `make` creates, `cut` truncates. */
export interface JournalRecord {
  kind: RecordKind;
  chunk: string;
  capacityBytes: number;
  version: number;
  /** Absent in a record whose padding is too short for it: see `canHoldStamp`. */
  stamp?: number | undefined;
  end: number;
  /** The last checkpoint of the chunk (`RandomState.sequence`) before this record. */
  base: number;
  /** Index of the first of `blocks`. A cut clears all blocks after `firstBlock + blocks.length`. */
  firstBlock: number;
  /** Whole consecutive blocks. `sums` has their checksums, for the chunk's checksum table. */
  blocks: readonly Uint8Array[];
  sums: readonly number[];
}

export interface SegmentHeader {
  generation: number;
  /** The end of the previous generation's records. */
  previousBytes: number;
}

const padded = (bytes: number): number => Math.ceil(bytes / SECTOR_BYTES) * SECTOR_BYTES;

/** The size of a record with this many blocks. */
export function recordBytes(chunk: string, blocks: number): number {
  return padded(FIXED_BYTES + chunk.length + 4 * blocks) + blocks * RANDOM_BLOCK_BYTES;
}

/**
 * Whether the stamp fits into the padding at the end of a record's head, where it is kept so that older releases can read the journal. If not, the
 * record is followed by a `version` record with the stamp.
 */
export function canHoldStamp(chunk: string, blocks: number): boolean {
  const usedBytes = FIXED_BYTES + chunk.length + 4 * blocks;
  return usedBytes + STAMP_BYTES <= padded(usedBytes);
}

/** Encodes the head of a record. Its blocks must follow. */
export function encodeRecordHead(
  record: JournalRecord,
  location: { generation: number; position: number; syncedBytes: number },
  crc: Crc,
): Buffer {
  const { chunk, blocks, sums } = record;
  const head = Buffer.alloc(padded(FIXED_BYTES + chunk.length + 4 * blocks.length));
  head.writeUInt32LE(RECORD_MAGIC, 0);
  head.writeUInt32LE(location.generation, 8);
  head.writeUInt32LE(location.position, 12);
  head.writeUInt32LE(location.syncedBytes, 16);
  head.writeUInt16LE(RECORD_KINDS.indexOf(record.kind), 20);
  head.writeUInt16LE(chunk.length, 22);
  head.writeUInt32LE(record.capacityBytes, 24);
  head.writeUInt32LE(record.version, 28);
  head.writeUInt32LE(record.end, 32);
  head.writeUInt32LE(record.firstBlock, 36);
  head.writeUInt32LE(blocks.length, 40);
  head.writeUInt32LE(record.base, 44);
  head.write(chunk, FIXED_BYTES, 'latin1');
  for (const [i, sum] of sums.entries()) head.writeUInt32LE(sum, FIXED_BYTES + chunk.length + 4 * i);
  if (canHoldStamp(chunk, blocks.length)) head.writeDoubleLE(record.stamp ?? 0, head.length - STAMP_BYTES);
  head.writeUInt32LE(crc(head.subarray(8)), 4);
  return head;
}

/** Decodes the record at `position` of a segment; undefined if there is no valid one of this generation. `sumOf` computes a block's checksum. */
export function decodeRecord(
  segment: Buffer,
  position: number,
  generation: number,
  { crc, sumOf }: { crc: Crc; sumOf: (block: Uint8Array) => number },
): { record: JournalRecord; nextPosition: number; syncedBytes: number } | undefined {
  if (position + SECTOR_BYTES > segment.length || segment.readUInt32LE(position) !== RECORD_MAGIC) return undefined;
  if (segment.readUInt32LE(position + 8) !== generation || segment.readUInt32LE(position + 12) !== position) return undefined;
  const kind = RECORD_KINDS[segment.readUInt16LE(position + 20)];
  const idBytes = segment.readUInt16LE(position + 22);
  const count = segment.readUInt32LE(position + 40);
  const headBytes = padded(FIXED_BYTES + idBytes + 4 * count);
  const nextPosition = position + headBytes + count * RANDOM_BLOCK_BYTES;
  if (!kind || nextPosition > segment.length) return undefined;
  const head = segment.subarray(position, position + headBytes);
  if (crc(head.subarray(8)) !== head.readUInt32LE(4)) return undefined;
  const blocks = Array.from({ length: count }, (_, i) => {
    const at = position + headBytes + i * RANDOM_BLOCK_BYTES;
    return segment.subarray(at, at + RANDOM_BLOCK_BYTES);
  });
  const sums = blocks.map((_, i) => head.readUInt32LE(FIXED_BYTES + idBytes + 4 * i));
  if (blocks.some((block, i) => sumOf(block) !== sums[i])) return undefined;
  const chunk = head.toString('latin1', FIXED_BYTES, FIXED_BYTES + idBytes);
  const record: JournalRecord = {
    kind,
    chunk,
    stamp: canHoldStamp(chunk, count) ? head.readDoubleLE(headBytes - STAMP_BYTES) : undefined,
    capacityBytes: head.readUInt32LE(24),
    version: head.readUInt32LE(28),
    end: head.readUInt32LE(32),
    base: head.readUInt32LE(44),
    firstBlock: head.readUInt32LE(36),
    blocks,
    sums,
  };
  return { record, nextPosition, syncedBytes: head.readUInt32LE(16) };
}

export function encodeSegmentHeader({ generation, previousBytes }: SegmentHeader, crc: Crc): Buffer {
  const header = Buffer.alloc(RECORDS_OFFSET);
  for (const at of [0, HEADER_PAGE_BYTES]) {
    header.writeUInt32LE(HEADER_MAGIC, at);
    header.writeUInt32LE(generation, at + 8);
    header.writeUInt32LE(previousBytes, at + 12);
    header.writeUInt32LE(crc(header.subarray(at + 8, at + 16)), at + 4);
  }
  return header;
}

/** Returns the newer of the two headers. After a partial write, one of them is valid. */
export function decodeSegmentHeader(segment: Buffer, crc: Crc): SegmentHeader | undefined {
  const found = [0, HEADER_PAGE_BYTES].flatMap((at) => {
    if (segment.length < at + SECTOR_BYTES || segment.readUInt32LE(at) !== HEADER_MAGIC) return [];
    if (crc(segment.subarray(at + 8, at + 16)) !== segment.readUInt32LE(at + 4)) return [];
    return [{ generation: segment.readUInt32LE(at + 8), previousBytes: segment.readUInt32LE(at + 12) }];
  });
  return found.sort((a, b) => b.generation - a.generation)[0];
}

/** Reads one generation's records, up to `end`. `damaged`: more had been on disk. `bytesAtLeast`: the end according to the next segment's header. */
export function readSegment(
  segment: Buffer,
  generation: number,
  bytesAtLeast: number,
  sums: { crc: Crc; sumOf: (block: Uint8Array) => number },
): { records: JournalRecord[]; end: number; damaged: boolean } {
  const records: JournalRecord[] = [];
  let end = RECORDS_OFFSET;
  for (let found = decodeRecord(segment, end, generation, sums); found; found = decodeRecord(segment, end, generation, sums)) {
    records.push(found.record);
    end = found.nextPosition;
  }
  let damaged = end < bytesAtLeast;
  for (let at = end; at < segment.length && !damaged; at += SECTOR_BYTES) {
    const later = decodeRecord(segment, at, generation, sums);
    if (later && later.syncedBytes > end) damaged = true;
  }
  return { records, end, damaged };
}
