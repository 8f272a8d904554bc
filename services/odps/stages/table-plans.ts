/** Assigns each table's files, byte ranges or row groups to a query's instances. `uncut` files can't be split; `isStar`: all columns are read. */
import { isPackedName } from '../../datasets/client.ts';
import type { QueryTablePlan } from '../../fuxi/query-contract.ts';
import { assignRanges, type SizedRange } from '../core/assign-ranges.ts';
import type { NeededByTable } from '../engine/fill-tables.ts';
import { bytesOf, type QueryTable, type TableSource } from '../engine/open-source.ts';

export interface AssignedTable {
  plan: QueryTablePlan;
  /** The estimated number of rows. */
  rows: number;
}

/** A table below this size is read whole by every instance, which costs less than shuffling its rows. */
const SPLIT_BYTES_MIN = 16 << 20;
/** Assumed size of a row in a text file. Only the join order depends on it. */
const ROW_BYTES = 100;

const TEXT_RANGE_BYTES = 4 << 20;

/** Splits a text file anywhere if each line is a row, and otherwise only at `rowStarts`. */
function textRanges({ format, files, sizes, reading }: TableSource, file: number, rowStarts: readonly number[] = []): SizedRange[] {
  const size = sizes[file]!;
  const isWhole = format === 'csv' || reading.uncut?.includes(file) || isPackedName(files[file]!) || size === 0;
  if (isWhole)
    return [0, ...rowStarts].map((start, i) => {
      const bytes = (rowStarts[i] ?? size) - start;
      return { range: [file, start, bytes], bytes };
    });
  return Array.from({ length: Math.ceil(size / TEXT_RANGE_BYTES) }, (_, i): SizedRange => {
    const bytes = Math.min(TEXT_RANGE_BYTES, size - i * TEXT_RANGE_BYTES);
    return { range: [file, i * TEXT_RANGE_BYTES, bytes], bytes };
  });
}

/** Assigns the tables' data to instances. For Parquet, only the row groups that the query needs are assigned. */
export async function assignTables(
  tables: readonly QueryTable[],
  needed: NeededByTable,
  partitions: number,
): Promise<Map<string, AssignedTable>> {
  // The largest table is always split, or all instances would do the same work.
  const largest = Math.max(0, ...tables.map(bytesOf));
  const assigned = new Map<string, AssignedTable>();
  for (const table of tables) {
    const { format, files, versions, sizes, reading, isStar, namedColumns, skipped } = table.source;
    const bytes = bytesOf(table);
    const parts = needed.get(table.name);
    const count = bytes >= Math.min(largest, SPLIT_BYTES_MIN) ? partitions : 1;
    const rowStarts = await table.rowStarts?.(bytes / count);
    const ranges = parts
      ? parts.rowGroups.map(({ file, group, bytes }): SizedRange => ({ range: [file, group, 1], bytes }))
      : sizes.flatMap((_, i) => (skipped.has(i) ? [] : textRanges(table.source, i, rowStarts?.[i])));
    assigned.set(table.name, {
      rows: parts?.rows ?? bytes / ROW_BYTES,
      plan: {
        format,
        files: [...files],
        versions: [...versions],
        sizes: [...sizes],
        table: { ...reading, columns: table.columns },
        ...(format === 'json' && isStar ? { isStar } : {}),
        ...(format === 'json' && { namedColumns }),
        instances: assignRanges(ranges, count),
      },
    });
  }
  return assigned;
}
