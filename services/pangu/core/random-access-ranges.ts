/** Compares the block checksums of two replicas of a random-access chunk. Returns where they differ, as ranges of up to `blocksMax` blocks. */
export function differingRanges(ours: Uint32Array, theirs: Uint32Array, blocksMax: number): { block: number; count: number }[] {
  const ranges: { block: number; count: number }[] = [];
  for (let block = 0; block < theirs.length; block++) {
    if (ours[block] === theirs[block]) continue;
    const last = ranges.at(-1);
    if (last && last.block + last.count === block && last.count < blocksMax) last.count++;
    else ranges.push({ block, count: 1 });
  }
  return ranges;
}

/** A piece of a byte range of a random-access file. It lies within the chunk number `index`. */
export interface IndexedRange {
  index: number;
  /** Offset in the chunk. */
  offset: number;
  length: number;
  /** Offset in the whole byte range. */
  start: number;
}

/**
 * Splits a byte range at chunk boundaries, and within a chunk at multiples of `pieceBytes`, the most that one request may carry. Chunk n of a
 * random-access file always starts at n × `chunkBytes`, even if earlier chunks were never written.
 */
export function splitByChunkIndex(position: number, length: number, chunkBytes: number, pieceBytes: number): IndexedRange[] {
  const ranges: IndexedRange[] = [];
  for (let start = 0; start < length; ) {
    const at = position + start;
    const offset = at % chunkBytes;
    const lengthMax = Math.min(chunkBytes - offset, pieceBytes - (offset % pieceBytes));
    const piece = Math.min(lengthMax, length - start);
    ranges.push({ index: Math.floor(at / chunkBytes), offset, length: piece, start });
    start += piece;
  }
  return ranges;
}
