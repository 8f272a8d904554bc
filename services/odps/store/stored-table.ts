import type { FileRanges, TableColumn } from '../core/table-columns.ts';

export interface TableFile {
  path: string;
  size: number;
  rows: number;
  /** A value for each column of `partitionedBy`. */
  partition: (string | null)[];
  /** Null: not known. */
  ranges: FileRanges | null;
}

/** A table or view in one of its states. */
export interface StoredTable {
  id: string;
  name: string;
  owner: string;
  version: number;
  columns: TableColumn[];
  partitionedBy: number[];
  comment: string | null;
  /** Only of a view. */
  query: string | null;
  files: TableFile[];
}

/** The row of a table or view in the catalogue. */
export interface TableRow extends Omit<StoredTable, 'files'> {
  /** The columns before each change of them: those of all states below `until`. */
  pastColumns: { until: number; columns: TableColumn[] }[];
}

/** Names a state of a table. By time: the one that was there then. */
export type StateChoice = { version: number } | { atMs: number };
