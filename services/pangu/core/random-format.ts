/**
 * The on-disk format of one chunk of a random-access file.
 *
 *     0        region 0    state (512 bytes, with a CRC), at 4096 the table
 *     R        region 1    the same
 *     2 R      data
 *
 * The table has four bytes for each block of 4 KiB: its CRC32C xor that of a block of zeros. So a checksum of 0 means that the block is all
 * zeros, and a new chunk has a table of zeros. Such blocks are not read from the file, so truncating only clears checksums.
 *
 * The two regions are written alternately: a checkpoint writes blocks in place and the complete older region, then syncs once. Until this
 * sync has succeeded, the journal has the same blocks (core/random-journal.ts) and the other region is intact, so the journal repairs a
 * checkpoint that a power failure interrupted. The CRC of the state also covers the table, so damage to either is detected.
 *
 * A chunk that shares its data with others (chunk/random/shared-files.ts) has a *stub* instead of this file: only a state, with another magic
 * number, so that versions without clones refuse it. Its table and data are in the shared file, whose states it ignores.
 */
import type { Crc } from './blocks.ts';

export const RANDOM_BLOCK_BYTES = 4096;
/** Version of a new chunk. Version 0 marks a copy that is not valid yet. */
export const FIRST_VERSION = 1;
/** Stamp (write sequence number) of a new chunk. 0 means none: the chunk is an unfinished copy, or a release without stamps wrote it last. */
export const FIRST_STAMP = 1;
const PAGE_BYTES = 4096;
export const STATE_BYTES = 512;
const MAGIC = 0x46545243;
const STUB_MAGIC = 0x46545253;
const ID_BYTES_MAX = 64;

/** The state of a chunk in one region. */
export interface RandomState {
  chunk: string;
  capacityBytes: number;
  /** Replicas with another version are never read or written. */
  version: number;
  /** The highest stamp of the writes that this replica has (core/random-replicas.ts). */
  stamp: number;
  /** The offset after the last written byte; 0 if nothing was written. */
  end: number;
  /** Number of the checkpoint: the region with the larger number is current. */
  sequence: number;
}

/** The state of a shared chunk. `tableCrc` tells which region of the shared file has its table. */
export type Stub = RandomState & { tableCrc: number };

export const blocksIn = (bytes: number): number => Math.ceil(bytes / RANDOM_BLOCK_BYTES);

export function regionBytes(capacityBytes: number): number {
  return PAGE_BYTES + Math.ceil((blocksIn(capacityBytes) * 4) / PAGE_BYTES) * PAGE_BYTES;
}

export const regionOffset = (capacityBytes: number, sequence: number): number => (sequence % 2) * regionBytes(capacityBytes);
export const randomDataOffset = (capacityBytes: number): number => 2 * regionBytes(capacityBytes);

let zeroCrc: number | undefined;

/** A block's checksum as stored in the table. 0 is reserved for zeros: another block with that checksum (one in four billion) gets 0xffffffff. */
export function blockChecksum(block: Uint8Array, crc: Crc): number {
  zeroCrc ??= crc(new Uint8Array(RANDOM_BLOCK_BYTES));
  const sum = (crc(block) ^ zeroCrc) >>> 0;
  return sum === 0 && block.some((byte) => byte !== 0) ? 0xffff_ffff : sum;
}

export function encodeRegion(state: RandomState, table: Uint32Array, crc: Crc): Buffer {
  const region = Buffer.alloc(regionBytes(state.capacityBytes));
  region.set(encodeChecksums(table), PAGE_BYTES);
  region.set(encodePage(MAGIC, state, crc(region.subarray(PAGE_BYTES)), crc));
  return region;
}

export function encodeStub(state: RandomState, table: Uint32Array, crc: Crc): Buffer {
  return encodePage(STUB_MAGIC, state, crc(encodeChecksums(table)), crc);
}

function encodePage(magic: number, state: RandomState, tableCrc: number, crc: Crc): Buffer {
  const page = Buffer.alloc(STATE_BYTES);
  page.writeUInt32LE(magic, 0);
  page.writeUInt32LE(state.chunk.length, 4);
  page.write(state.chunk, 8, 'latin1');
  const at = 8 + ID_BYTES_MAX;
  page.writeUInt32LE(state.capacityBytes, at);
  page.writeUInt32LE(state.version, at + 4);
  page.writeUInt32LE(state.end, at + 8);
  page.writeDoubleLE(state.sequence, at + 12);
  page.writeDoubleLE(state.stamp, at + 20);
  page.writeUInt32LE(tableCrc, STATE_BYTES - 8);
  page.writeUInt32LE(crc(page.subarray(0, STATE_BYTES - 4)), STATE_BYTES - 4);
  return page;
}

/** Decodes a state without checking the table; returns undefined if the page has none. */
export function decodeState(page: Buffer, crc: Crc): (RandomState & { tableCrc: number }) | undefined {
  return decodePage(MAGIC, page, crc);
}

/** Returns undefined if the page is not a valid stub. */
export function decodeStub(page: Buffer, crc: Crc): Stub | undefined {
  return decodePage(STUB_MAGIC, page, crc);
}

function decodePage(magic: number, page: Buffer, crc: Crc): (RandomState & { tableCrc: number }) | undefined {
  if (page.length < STATE_BYTES || page.readUInt32LE(0) !== magic) return undefined;
  if (crc(page.subarray(0, STATE_BYTES - 4)) !== page.readUInt32LE(STATE_BYTES - 4)) return undefined;
  const at = 8 + ID_BYTES_MAX;
  return {
    chunk: page.toString('latin1', 8, 8 + page.readUInt32LE(4)),
    capacityBytes: page.readUInt32LE(at),
    version: page.readUInt32LE(at + 4),
    end: page.readUInt32LE(at + 8),
    sequence: page.readDoubleLE(at + 12),
    stamp: page.readDoubleLE(at + 20),
    tableCrc: page.readUInt32LE(STATE_BYTES - 8),
  };
}

/** Decodes the state and table of a region; returns undefined if it is damaged. */
export function decodeRegion(region: Buffer, crc: Crc): { state: RandomState; table: Uint32Array } | undefined {
  const found = decodeState(region, crc);
  if (!found) return undefined;
  const { tableCrc, ...state } = found;
  const bytes = region.subarray(PAGE_BYTES, regionBytes(state.capacityBytes));
  if (bytes.length !== regionBytes(state.capacityBytes) - PAGE_BYTES || crc(bytes) !== tableCrc) return undefined;
  return { state, table: decodeChecksums(bytes, blocksIn(state.capacityBytes)) };
}

/** A checksum table as bytes, for disks and messages: little-endian, the native order of all supported hosts. */
export function encodeChecksums(table: Uint32Array): Buffer {
  return Buffer.from(table.buffer, table.byteOffset, table.byteLength);
}

export function decodeChecksums(bytes: Uint8Array, blocks: number): Uint32Array {
  return new Uint32Array(Uint8Array.from(bytes.subarray(0, blocks * 4)).buffer);
}
