/** Cardinality estimates for splitting a query into stages. A wrong one costs time, but never changes an answer. */

/** One instance processes this many rows faster than another stage starts, which takes about a second. */
export const FEW_ROWS = 1_000_000;

/** Sorting and writing a result costs much more for each row, since its rows may be wide. */
export const FEW_RESULT_ROWS = 100_000;

/** Scanning this many rows also takes no longer than starting a stage. */
export const QUICKLY_SCANNED_ROWS = 50_000_000;

/** Rows assumed to pass a filter without statistics. DuckDB assumes the same selectivity. */
export const rowsAfterFilter = (rows: number): number => rows / 5;

export const rowsAfterGrouping = (rows: number): number => rows / 10;
