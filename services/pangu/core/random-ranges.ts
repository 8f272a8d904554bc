/** Compares two replicas' block checksums, and returns where they differ, as ranges of up to `blocksMax` adjacent blocks. */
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

/** The part of a byte range that is in one chunk of a random-access file. Its chunks are adjacent and each has `chunkBytes`, even if not created. */
export interface IndexedRange {
  index: number;
  /** Offset in the chunk. */
  offset: number;
  length: number;
  /** Offset in the range. */
  start: number;
}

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
