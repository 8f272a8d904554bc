import { type ParquetFooter, type RowGroup, readFooter, readRowGroup } from '../core/parquet-footer.ts';

export interface ParsedFooter extends ParquetFooter {
  rowGroups: RowGroup[];
}

/** Cache limit, in encoded footer bytes. Parsed footers need about six times as much memory. */
const BYTES_MAX = 8 << 20;

/** LRU cache. Parsing a large file's footer takes longer than answering a small query. */
const cache = new Map<string, ParsedFooter>();
let cachedBytes = 0;

/** Parses and caches a Parquet footer (`description`: its Thrift bytes). `path` is the key: an immutable local file. Errors: RangeError if invalid. */
export async function parsedFooter(path: string, read: () => Promise<Buffer>): Promise<ParsedFooter> {
  const known = cache.get(path);
  if (known) {
    cache.delete(path);
    cache.set(path, known);
    return known;
  }
  const footer = readFooter(await read());
  const { description, groups } = footer;
  const whole = { ...footer, rowGroups: groups.map((range) => readRowGroup(description, range)) };
  if (!cache.has(path)) cachedBytes += description.length;
  cache.set(path, whole);
  for (const [oldest, { description }] of cache) {
    if (cachedBytes <= BYTES_MAX) break;
    cache.delete(oldest);
    cachedBytes -= description.length;
  }
  return whole;
}
