/**
 * The file of one chunk on a chunk server's disk.
 *
 *   0              ident      id and capacity of the chunk; written once
 *   512, 1024      records    two of them: length of the chunk, CRC32C of its last, partial block, and whether it is sealed
 *   1536           origin     the file to which the chunk belongs; optional (core/chunk-origin.ts)
 *   4096           table      CRC32C of each full block, 4 bytes each, with space for the whole capacity, rounded up to 4096
 *   dataOffset     data
 *
 * Each record is one disk sector with its own CRC, so a partial write is detected. The records are written alternately: record n+1 only
 * overwrites record n-1 when record n is on disk, and appending never changes bytes or table entries to which record n refers. So after a power
 * failure, the newest record whose blocks are all valid has the state of the chunk, and it is at least as new as the last sync.
 * All numbers are little-endian.
 */
import { BLOCK_BYTES } from '../contract.ts';
import type { Crc } from './blocks.ts';
import { type ChunkOrigin, writeOrigin } from './chunk-origin.ts';

export const IDENT_BYTES = 512;
export const RECORD_BYTES = 512;
export const RECORD_OFFSETS = [512, 1024] as const;
export const TABLE_OFFSET = 4096;
const PAGE_BYTES = 4096;
const IDENT_MAGIC = 0x6b_6e_68_63; // "chnk"
const RECORD_MAGIC = 0x64_72_63_72; // "rcrd"
const VERSION = 1;

export interface ChunkIdent {
  chunk: string;
  capacityBytes: number;
}

export interface ChunkRecord {
  /** 1 for the first record, then increasing by one; record n is at RECORD_OFFSETS[n % 2]. */
  sequence: number;
  length: number;
  /** CRC32C of the last block if it is partial; 0 if it is full. */
  tailCrc: number;
  sealed: boolean;
}

export function dataOffset(capacityBytes: number): number {
  const tableBytes = (capacityBytes / BLOCK_BYTES) * 4;
  return TABLE_OFFSET + Math.ceil(tableBytes / PAGE_BYTES) * PAGE_BYTES;
}

export function fullBlocks(length: number): number {
  return Math.floor(length / BLOCK_BYTES);
}

export function recordOffset(sequence: number): number {
  return RECORD_OFFSETS[sequence % 2]!;
}

export function encodeIdent(ident: ChunkIdent, crc: Crc): Uint8Array {
  const bytes = new Uint8Array(IDENT_BYTES);
  const view = new DataView(bytes.buffer);
  const id = new TextEncoder().encode(ident.chunk);
  view.setUint32(0, IDENT_MAGIC, true);
  view.setUint32(4, VERSION, true);
  view.setUint32(8, ident.capacityBytes, true);
  view.setUint32(12, id.length, true);
  bytes.set(id, 16);
  view.setUint32(IDENT_BYTES - 4, crc(bytes.subarray(0, IDENT_BYTES - 4)), true);
  return bytes;
}

/** Returns undefined if these bytes are not an ident. */
export function decodeIdent(bytes: Uint8Array, crc: Crc): ChunkIdent | undefined {
  if (bytes.length < IDENT_BYTES) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, IDENT_BYTES);
  if (view.getUint32(0, true) !== IDENT_MAGIC || view.getUint32(4, true) !== VERSION) return undefined;
  if (view.getUint32(IDENT_BYTES - 4, true) !== crc(bytes.subarray(0, IDENT_BYTES - 4))) return undefined;
  const idBytes = view.getUint32(12, true);
  return { capacityBytes: view.getUint32(8, true), chunk: new TextDecoder().decode(bytes.subarray(16, 16 + idBytes)) };
}

export function encodeRecord(record: ChunkRecord, crc: Crc): Uint8Array {
  const bytes = new Uint8Array(RECORD_BYTES);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, RECORD_MAGIC, true);
  view.setUint32(4, record.sealed ? 1 : 0, true);
  view.setFloat64(8, record.sequence, true);
  view.setUint32(16, record.length, true);
  view.setUint32(20, record.tailCrc, true);
  view.setUint32(RECORD_BYTES - 4, crc(bytes.subarray(0, RECORD_BYTES - 4)), true);
  return bytes;
}

export function decodeRecord(bytes: Uint8Array, crc: Crc): ChunkRecord | undefined {
  if (bytes.length < RECORD_BYTES) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, RECORD_BYTES);
  if (view.getUint32(0, true) !== RECORD_MAGIC) return undefined;
  if (view.getUint32(RECORD_BYTES - 4, true) !== crc(bytes.subarray(0, RECORD_BYTES - 4))) return undefined;
  return {
    sealed: view.getUint32(4, true) === 1,
    sequence: view.getFloat64(8, true),
    length: view.getUint32(16, true),
    tailCrc: view.getUint32(20, true),
  };
}

/** The valid records of the header page, newest first. */
export function readableRecords(page: Uint8Array, capacityBytes: number, crc: Crc): ChunkRecord[] {
  return RECORD_OFFSETS.map((at) => decodeRecord(page.subarray(at, at + RECORD_BYTES), crc))
    .filter((record) => record !== undefined)
    .filter((record) => record.length <= capacityBytes)
    .sort((a, b) => b.sequence - a.sequence);
}

/** The checksums of blocks `from` to `to` (exclusive) in file format. */
export function encodeTable(table: Uint32Array, from: number, to: number): Buffer {
  const bytes = Buffer.alloc((to - from) * 4);
  for (let block = from; block < to; block++) bytes.writeUInt32LE(table[block]!, (block - from) * 4);
  return bytes;
}

/**
 * Everything before the data. It is written with the first bytes, so that the table and the records have their space if the disk becomes full
 * later, and a small chunk needs only one write.
 */
export function encodeHeader(
  ident: ChunkIdent,
  record: ChunkRecord | undefined,
  table: Uint32Array,
  crc: Crc,
  origin?: ChunkOrigin,
): Buffer {
  const header = Buffer.alloc(dataOffset(ident.capacityBytes));
  header.set(encodeIdent(ident, crc));
  if (origin) writeOrigin(header, origin, crc);
  if (record) {
    header.set(encodeRecord(record, crc), recordOffset(record.sequence));
    header.set(encodeTable(table, 0, fullBlocks(record.length)), TABLE_OFFSET);
  }
  return header;
}
