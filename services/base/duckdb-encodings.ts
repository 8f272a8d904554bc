/** The encodings that DuckDB's `read_csv` has without an extension, and their names in the Encoding Standard. */
export const DUCKDB_ENCODINGS: ReadonlyMap<string, string> = new Map([
  ['utf-8', 'utf-8'],
  ['utf-16', 'utf-16le'],
  ['latin-1', 'latin1'],
]);
