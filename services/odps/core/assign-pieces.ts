/** A range of a table's file that one instance of a query's stage reads: `[file index, start, length]`, as in `SplitsFile`. */
export interface Piece {
  range: [file: number, start: number, length: number];
  bytes: number;
}

/** Assigns consecutive ranges to the instances, balanced by bytes. Adjacent ranges are merged. */
export function assignPieces(pieces: readonly Piece[], parts: number): Piece['range'][][] {
  const total = pieces.reduce((sum, { bytes }) => sum + bytes, 0);
  const shares = Array.from({ length: parts }, (): Piece['range'][] => []);
  let before = 0;
  for (const { range, bytes } of pieces) {
    // A range goes to the instance that covers its midpoint.
    const share = total === 0 ? 0 : Math.min(parts - 1, Math.floor(((before + bytes / 2) / total) * parts));
    add(shares[share]!, range);
    before += bytes;
  }
  return shares;
}

function add(share: Piece['range'][], [file, start, length]: Piece['range']): void {
  const last = share.at(-1);
  if (last && last[0] === file && last[1] + last[2] === start) last[2] += length;
  else share.push([file, start, length]);
}
