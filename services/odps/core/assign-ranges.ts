/** A range of a table's file that one instance of a query's stage reads: `[file index, start, length]`, as in `SplitsFile`. */
export interface SizedRange {
  range: [file: number, start: number, length: number];
  bytes: number;
}

/** Assigns consecutive ranges to the instances, balanced by bytes. Adjacent ranges are merged. */
export function assignRanges(ranges: readonly SizedRange[], instances: number): SizedRange['range'][][] {
  const total = ranges.reduce((sum, { bytes }) => sum + bytes, 0);
  const shares = Array.from({ length: instances }, (): SizedRange['range'][] => []);
  let bytesBefore = 0;
  for (const { range, bytes } of ranges) {
    // A range goes to the instance that covers its midpoint.
    const share = total === 0 ? 0 : Math.min(instances - 1, Math.floor(((bytesBefore + bytes / 2) / total) * instances));
    add(shares[share]!, range);
    bytesBefore += bytes;
  }
  return shares;
}

function add(share: SizedRange['range'][], [file, start, length]: SizedRange['range']): void {
  const last = share.at(-1);
  if (last && last[0] === file && last[1] + last[2] === start) last[2] += length;
  else share.push([file, start, length]);
}
