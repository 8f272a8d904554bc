import { type ParquetFooter, type RowGroup, readFooter, readRowGroup } from '../core/parquet-footer.ts';

export interface ParsedFooter extends ParquetFooter {
  rowGroups: RowGroup[];
}

/** Cache limit, in encoded footer bytes. Parsed footers need about six times as much memory. */
const BYTES_MAX = 8 << 20;

/** LRU cache. Parsing a large file's footer takes longer than answering a small query. */
const parsed = new Map<string, ParsedFooter>();
let bytes = 0;

/** Parses a Parquet footer, with a cache. `path`, the cache key, is an immutable local file. Errors: RangeError if the footer can't be parsed. */
export async function parsedFooter(path: string, read: () => Promise<Buffer>): Promise<ParsedFooter> {
  const known = parsed.get(path);
  if (known) {
    parsed.delete(path);
    parsed.set(path, known);
    return known;
  }
  const footer = readFooter(await read());
  const { description, groups } = footer;
  const whole = { ...footer, rowGroups: groups.map((range) => readRowGroup(description, range)) };
  if (!parsed.has(path)) bytes += description.length;
  parsed.set(path, whole);
  for (const [oldest, { description }] of parsed) {
    if (bytes <= BYTES_MAX) break;
    parsed.delete(oldest);
    bytes -= description.length;
  }
  return whole;
}
