/**
 * Makes a footer of a Parquet file that names only some of its row groups, so that a reader knows no others. The places in a footer count from the beginning of the
 * file. So only the list of groups and the number of rows change, and nearly all else is copied as it is.
 */
import { long, structsHead, withTail } from './parquet.ts';
import { type ParquetFooter, type RowGroup, readRowGroup } from './parquet-footer.ts';
import type { Place } from './thrift-reader.ts';

/** Row groups that follow each other: the first, and how many. */
export type GroupRange = readonly [first: number, count: number];

export function chooseRowGroups({ description, rows, groupList, groups }: ParquetFooter, [first, count]: GroupRange): Uint8Array {
  const chosen = groups.slice(first, first + count);
  const facts = chosen.map((place) => readRowGroup(description, place));
  return withTail([
    description.subarray(0, rows.start),
    Buffer.from(long(facts.reduce((sum, group) => sum + group.rows, 0)).bytes),
    description.subarray(rows.end, groupList.start),
    Buffer.from(structsHead(chosen.length)),
    ...chosen.flatMap((place, i) => withoutBloomFilters(description, place, facts[i]!)),
    description.subarray(groupList.end),
  ]);
}

const NOWHERE = Buffer.from(long(0).bytes);

/** They are not fetched: not every writer tells their length, and one that is only there in part would hide rows. */
function withoutBloomFilters(description: Buffer, { start, end }: Place, { chunks }: RowGroup): Buffer[] {
  const parts: Buffer[] = [];
  let at = start;
  for (const { bloomFilter } of chunks) {
    if (!bloomFilter) continue;
    parts.push(description.subarray(at, bloomFilter.start), NOWHERE);
    at = bloomFilter.end;
  }
  return [...parts, description.subarray(at, end)];
}
