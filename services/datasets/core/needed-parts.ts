/** Compares what a query reads of a table with what a part of a Parquet file has. */
import type { ParquetFooter, RowGroup } from './parquet-footer.ts';
import { canPass, type Filter } from './value-range.ts';

/** What a query reads of a table. */
export interface TableReads {
  /** @default all */
  columns?: ReadonlySet<string>;
  /** For each time that the query reads the table: what rows must pass, by column. A row that passes in none of them is not needed. */
  filters: ReadonlyMap<string, Filter>[];
  /** For each of these times: the partitions that it needs. @default all */
  partitions?: ReadonlySet<number>[];
  /** So many rows are enough, whichever they are. */
  rowsMax: number;
}

type Columns = ParquetFooter['columns'];

/** The same with the names that the columns have in files. */
export function inFiles({ columns, filters, ...others }: TableReads, all: readonly { name: string; key?: string }[]): TableReads {
  const keys = new Map(all.map(({ name, key = name }) => [name, key]));
  const keyOf = (name: string): string => keys.get(name) ?? name;
  return {
    ...(columns ? { columns: new Set([...columns].map(keyOf)) } : {}),
    filters: filters.map((byColumn) => new Map([...byColumn].map(([name, filter]) => [keyOf(name), filter]))),
    ...others,
  };
}

/** What is read in one partition: nothing, if there are no filters left. */
export const inPartition = (reads: TableReads, partition = 0): TableReads => ({
  ...reads,
  filters: reads.filters.filter((_, i) => reads.partitions?.[i]?.has(partition) ?? true),
});

export function hasNeededRows(group: RowGroup, columns: Columns, { filters }: TableReads): boolean {
  return filters.some((byColumn) =>
    [...byColumn].every(([name, filter]) => {
      const places = placesOf(columns, name);
      // A file without the column has nulls there, which few filters expect.
      return places.length !== 1 || canPass(filter, group.chunks[places[0]!]!, columns[places[0]!]!.values);
    }),
  );
}

/** @returns the places of the columns in the file */
export function neededPlaces(columns: Columns, { columns: needed }: TableReads): number[] {
  if (!needed || hasTwins(columns)) return columns.map((_, i) => i);
  return [...needed].flatMap((name) => placesOf(columns, name));
}

const placesOf = (columns: Columns, wanted: string): number[] =>
  columns.flatMap(({ name }, i) => (name.toLowerCase() === wanted.toLowerCase() ? [i] : []));

/** DuckDB renames columns whose names differ only in capitals. */
export function hasTwins(columns: Columns): boolean {
  const names = new Set(columns.map(({ name }) => name));
  return new Set([...names].map((name) => name.toLowerCase())).size < names.size;
}
