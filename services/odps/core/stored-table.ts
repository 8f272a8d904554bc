import type { FileRanges, TableColumn } from './table-columns.ts';

export interface TableFile {
  /** A Parquet file, or the deletion vector of one (services/base/deletion-vectors.ts). */
  path: string;
  /** As a reader sees it: a vector follows its data file. */
  size: number;
  /** Without the deleted ones. */
  rows: number;
  /** A value for each column of `partitionedBy`. */
  partition: (string | null)[];
  /** Column statistics, which may include deleted rows; null if unknown. */
  ranges: FileRanges | null;
}

/** One version of a table or view. */
export interface StoredTable {
  id: string;
  name: string;
  owner: string;
  version: number;
  columns: TableColumn[];
  partitionedBy: number[];
  comment: string | null;
  /** A view's query; null for a table. */
  query: string | null;
  files: TableFile[];
}

/** The row of a table or view in the catalogue. */
export interface TableRow extends Omit<StoredTable, 'files'> {
  /** The columns before each schema change. Each entry applies to the versions below `until`. `isByJob`: a load or an undo made the change. */
  pastColumns: { until: number; columns: TableColumn[]; isByJob?: true }[];
  dependsOn: string[];
  spelling: string | null;
}

/** Selects a table version by number, the one that was current at a timestamp, or that of a trial. */
export type VersionChoice = { version: number } | { atMs: number } | TrialChoice;

/** `only` selects the files that the trial would add or remove. */
export interface TrialChoice {
  trial: string;
  only?: string | undefined;
  /** The caller resolves the query of a view, with the other tables of the trial. */
  mayBeView?: true;
}
