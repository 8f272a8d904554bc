export type FileFormat = 'csv' | 'json' | 'parquet';

const FORMATS: Readonly<Record<string, FileFormat>> = { json: 'json', jsonl: 'json', ndjson: 'json', parquet: 'parquet', pq: 'parquet' };
const COMPRESSED = /\.(gz|zst|bz2)$/i;

/** Guesses a file's format from its name. The default is delimited text, which jobs write by default. */
export function formatOfName(path: string): FileFormat {
  const name = path.replace(COMPRESSED, '').toLowerCase();
  return FORMATS[name.slice(name.lastIndexOf('.') + 1)] ?? 'csv';
}
