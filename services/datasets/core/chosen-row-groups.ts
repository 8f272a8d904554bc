/**
 * Builds a Parquet footer that lists only some of a file's row groups, so that DuckDB sees no others. Offsets in a footer are absolute, so only the
 * list of groups and the row count change. The rest of the Thrift-encoded metadata (`description`) is copied as byte ranges (`Span`).
 */
import { structListHeader, thriftLong, withTrailer } from './parquet.ts';
import { type ParquetFooter, type RowGroup, readRowGroup } from './parquet-footer.ts';
import type { Span } from './thrift-reader.ts';

export type GroupRange = readonly [first: number, count: number];

export function chooseRowGroups({ description, rows, groupList, groups }: ParquetFooter, [first, count]: GroupRange): Uint8Array {
  const chosen = groups.slice(first, first + count);
  const rowGroups = chosen.map((span) => readRowGroup(description, span));
  return withTrailer([
    description.subarray(0, rows.start),
    Buffer.from(thriftLong(rowGroups.reduce((sum, group) => sum + group.rows, 0)).bytes),
    description.subarray(rows.end, groupList.start),
    Buffer.from(structListHeader(chosen.length)),
    ...chosen.flatMap((span, i) => withoutBloomFilters(description, span, rowGroups[i]!)),
    description.subarray(groupList.end),
  ]);
}

const ZERO_OFFSET = Buffer.from(thriftLong(0).bytes);

/** Zeroes the Bloom filter offsets. The filters are not fetched, since not every writer records their length, and a partial filter hides rows. */
function withoutBloomFilters(description: Buffer, { start, end }: Span, { chunks }: RowGroup): Buffer[] {
  const parts: Buffer[] = [];
  let at = start;
  for (const { bloomFilter } of chunks) {
    if (!bloomFilter) continue;
    parts.push(description.subarray(at, bloomFilter.start), ZERO_OFFSET);
    at = bloomFilter.end;
  }
  return [...parts, description.subarray(at, end)];
}
