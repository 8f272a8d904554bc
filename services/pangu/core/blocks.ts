/** Checksums of chunk data. Each block of 64 KiB has one CRC32C. A transferred range is cut into pieces at block boundaries, each with its CRC. */
import { BLOCK_BYTES } from '../contract.ts';

/** The part of a byte range that is in one block of a chunk. `block` is the block's index, and `blockOffset` the piece's offset in the block. */
export interface BlockPiece {
  block: number;
  /** Offset in the range. */
  start: number;
  length: number;
  blockOffset: number;
}

/** Splits the range [offset, offset + length) of a chunk at block boundaries. */
export function cutAtBlocks(offset: number, length: number): BlockPiece[] {
  const pieces: BlockPiece[] = [];
  for (let start = 0; start < length; ) {
    const at = offset + start;
    const blockOffset = at % BLOCK_BYTES;
    const piece = Math.min(BLOCK_BYTES - blockOffset, length - start);
    pieces.push({ block: (at - blockOffset) / BLOCK_BYTES, start, length: piece, blockOffset });
    start += piece;
  }
  return pieces;
}

export type Crc = (bytes: Uint8Array, initial?: number) => number;

export function crcsOf(bytes: Uint8Array, offset: number, crc: Crc): number[] {
  return cutAtBlocks(offset, bytes.length).map((piece) => crc(bytes.subarray(piece.start, piece.start + piece.length)));
}

/** Returns the index of the first piece that does not match its checksum in `crcs`; -1 if all match; 0 if `crcs` has the wrong length. */
export function findMismatch(bytes: Uint8Array, offset: number, crcs: readonly number[], crc: Crc): number {
  const pieces = cutAtBlocks(offset, bytes.length);
  if (pieces.length !== crcs.length) return 0;
  return pieces.findIndex((piece, i) => crc(bytes.subarray(piece.start, piece.start + piece.length)) !== crcs[i]);
}

/**
 * Returns the offset in the chunk of the first block that does not match its checksum or was not read completely; undefined if all are valid.
 * `bytes` start at the block boundary `from`; `readBytes`: how many were read. For `unchecked` blocks, only the number of bytes is checked.
 */
export function findBadBlock(
  bytes: Uint8Array,
  readBytes: number,
  from: number,
  checksumOf: (block: number) => number | undefined | 'unchecked',
  crc: Crc,
): number | undefined {
  const isGood = ({ block, start, length }: BlockPiece): boolean => {
    const checksum = checksumOf(block);
    return start + length <= readBytes && (checksum === 'unchecked' || crc(bytes.subarray(start, start + length)) === checksum);
  };
  const bad = cutAtBlocks(from, bytes.length).find((piece) => !isGood(piece));
  return bad && from + bad.start;
}

/**
 * For `bytes` appended at `offset`: stores in `table` the CRC32C of each block that they complete, and returns that of the last, partial block.
 * `oldTailCrc`: the checksum of the partial block before the append. `crcs`: checksums of the pieces, if known.
 */
export function updateBlockCrcs(
  table: Uint32Array,
  offset: number,
  bytes: Uint8Array,
  oldTailCrc: number,
  crc: Crc,
  crcs: readonly number[] = [],
): number {
  let tailCrc = oldTailCrc;
  cutAtBlocks(offset, bytes.length).forEach(({ block, start, length, blockOffset }, i) => {
    const part = bytes.subarray(start, start + length);
    const sum = blockOffset === 0 ? (crcs[i] ?? crc(part)) : crc(part, tailCrc);
    const full = blockOffset + length === BLOCK_BYTES;
    if (full) table[block] = sum;
    tailCrc = full ? 0 : sum;
  });
  return tailCrc;
}
