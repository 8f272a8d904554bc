/** How a query maps the rows of a source to its own (duckdb/row-mapping.ts). */

/** A way in which a query does not map each row to one row. A `choice` keeps a row or not, depending on the others. */
export type RowHazard = 'filter' | 'choice' | 'expansion' | 'join' | 'aggregate' | 'volatile' | 'unknown';

/** For each name that a query has defined: the source's columns that it is made of. All names are lowercase. */
export type ColumnOrigins = ReadonlyMap<string, string[]>;

export interface TracedRows {
  /** A row of the source may have become several, as by `unnest`. */
  isExpanded: boolean;
  /** Undefined if they are not known. */
  origins: ColumnOrigins | undefined;
  /** For each name of `origins`: the source's column that it is an unchanged copy of, if any. */
  copies?: ReadonlyMap<string, string | undefined>;
  /** The columns that hold the time of the run. */
  clocks?: readonly string[];
}

export const SOURCE_ROWS: TracedRows = { isExpanded: false, origins: new Map() };
export const UNKNOWN_ROWS: TracedRows = { isExpanded: true, origins: undefined };

export interface RowMapping {
  hazards: RowHazard[];
  /** For each total: the source's columns that must identify a row, so that no group has parts of two rows. Empty if the total spans rows anyway. */
  totals: string[][];
  /** Undefined if the query does not read the source. */
  rows: TracedRows | undefined;
}

export const UNKNOWN_MAPPING: RowMapping = { hazards: ['unknown'], totals: [], rows: UNKNOWN_ROWS };
