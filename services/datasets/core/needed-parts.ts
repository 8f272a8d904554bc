/** Projection and predicate pushdown: decides which columns and row groups of a Parquet file a query needs. */

import { DELETED_COLUMN } from '../../base/deletion-vectors.ts';
import type { ParquetFooter, RowGroup } from './parquet-footer.ts';
import { canPass, type Filter } from './value-range.ts';

/** The columns, filters and row limit that a query applies to one table. */
export interface TableReads {
  /** @default all */
  columns?: ReadonlySet<string>;
  /** The filters of each scan of the table, by column. A row is needed only if it passes all filters of at least one scan. */
  filters: ReadonlyMap<string, Filter>[];
  /** The partitions that each scan needs, in the order of `filters`. @default all */
  partitions?: ReadonlySet<number>[];
  /** Row limit: any `rowsMax` rows are enough for the query. */
  rowsMax: number;
}

type Columns = ParquetFooter['columns'];

/** Translates the table's column names in `TableReads` to the names that the files use (`key`). */
export function withFileColumnNames(
  { columns, filters, ...others }: TableReads,
  all: readonly { name: string; key?: string }[],
): TableReads {
  const keys = new Map(all.map(({ name, key = name }) => [name, key]));
  const keyOf = (name: string): string => keys.get(name) ?? name;
  return {
    ...(columns ? { columns: new Set([...columns].map(keyOf)) } : {}),
    filters: filters.map((byColumn) => new Map([...byColumn].map(([name, filter]) => [keyOf(name), filter]))),
    ...others,
  };
}

/** Keeps only the scans that read this partition. If no filters remain, the partition is not needed. */
export const inPartition = (reads: TableReads, partition = 0): TableReads => ({
  ...reads,
  filters: reads.filters.filter((_, i) => reads.partitions?.[i]?.has(partition) ?? true),
});

export function hasNeededRows(group: RowGroup, columns: Columns, { filters }: TableReads): boolean {
  return filters.some((byColumn) =>
    [...byColumn].every(([name, filter]) => {
      const indexes = columnIndexesOf(columns, name);
      // If the file lacks the column, its values are null and there is no minimum or maximum to filter by, so keep the row group.
      return indexes.length !== 1 || canPass(filter, group.chunks[indexes[0]!]!, columns[indexes[0]!]!.values);
    }),
  );
}

export function neededColumnIndexes(columns: Columns, { columns: needed }: TableReads): number[] {
  if (!needed || hasCaseCollision(columns)) return columns.map((_, i) => i);
  return [...new Set([...needed, DELETED_COLUMN])].flatMap((name) => columnIndexesOf(columns, name));
}

const columnIndexesOf = (columns: Columns, wanted: string): number[] =>
  columns.flatMap(({ name }, i) => (name.toLowerCase() === wanted.toLowerCase() ? [i] : []));

/** Whether two column names differ only in case. DuckDB renames such columns. */
export function hasCaseCollision(columns: Columns): boolean {
  const names = new Set(columns.map(({ name }) => name));
  return new Set([...names].map((name) => name.toLowerCase())).size < names.size;
}
