/**
 * Splits Parquet files into *pieces* of a few row groups, so that a query fetches only what it needs. A piece is a sparse local file of the
 * original's length, in which unfetched ranges are holes. Its footer lists only its own row groups, so DuckDB can't mistake a hole for data.
 */
import { open, readFile, writeFile } from 'node:fs/promises';
import { inParallel } from '../../base/in-parallel.ts';
import { DatasetError } from '../contract.ts';
import { chooseRowGroups, type GroupRange } from '../core/chosen-row-groups.ts';
import type { KnownRanges } from '../core/known-ranges.ts';
import type { ParquetFooter, RowGroup } from '../core/parquet-footer.ts';
import type { Span } from '../core/thrift-reader.ts';
import type { LocalFile, UsedFiles } from '../duckdb/local-files.ts';
import type { TableFile } from '../schema/samples.ts';
import { readFooterBytes } from './infer-parquet-schema.ts';
import { type ParsedFooter, parsedFooter } from './parsed-footers.ts';

export interface ParquetFile extends TableFile {
  /** Path and version together identify immutable content. Without a version, nothing is cached for other queries. */
  version?: string | undefined;
  /** Index of the file's partition in `PlannedTable.partitions`. */
  partition?: number;
  /** Value ranges that are known without reading the file. */
  ranges?: KnownRanges;
}

export interface ParquetPiece {
  file: ParquetFile;
  footer: ParquetFooter;
  range: GroupRange;
  groups: RowGroup[];
  /** Row number of the piece's first row in the file. */
  firstRow: number;
}

/** Limits of a piece's size. Small pieces save bytes when a query needs few rows, but DuckDB has to open each of them. */
const PIECE_BYTES_MIN = 16 << 20;
const PIECE_BYTES_MAX = 64 << 20;
const PIECES_PER_FILE = 32;
/** Ranges with a smaller gap are fetched together, because another request costs more than the unneeded bytes. */
const GAP_BYTES_MAX = 256 << 10;
const READS_AT_ONCE = 4;

const cacheKey = ({ path, version = '' }: ParquetFile, part: string): string => JSON.stringify([path, version, part]);

/** Fetches the file's footer into the local cache, where its key is `end`. @returns the path of the local copy */
async function fetchFooter(cache: UsedFiles, file: ParquetFile): Promise<string> {
  const local = cache.use(cacheKey(file, 'end'), file.version !== undefined);
  await local.complete(['end'], async () => {
    const end = await readFooterBytes(file);
    await writeFile(local.path, end);
    return end.length;
  });
  return local.path;
}

export const cachedFooterBytes = async (cache: UsedFiles, file: ParquetFile): Promise<Buffer> => readFile(await fetchFooter(cache, file));

/** Errors: RangeError if the footer can't be parsed. */
export async function footerOf(cache: UsedFiles, file: ParquetFile): Promise<ParsedFooter> {
  const path = await fetchFooter(cache, file);
  return parsedFooter(path, () => readFile(path));
}

/** @param ranges the row groups to read. Errors: RangeError if the file lacks them. */
export function splitIntoPieces(file: ParquetFile, footer: ParsedFooter, ranges: readonly GroupRange[]): ParquetPiece[] {
  const bytesMax = Math.min(PIECE_BYTES_MAX, Math.max(PIECE_BYTES_MIN, file.size / PIECES_PER_FILE));
  const groups = footer.rowGroups;
  const bytesOf = ({ chunks }: RowGroup): number => chunks.reduce((sum, { start, end }) => sum + end - start, 0);
  return ranges.flatMap(([first, count]) => {
    if (first + count > groups.length) throw new RangeError(`it has ${groups.length} row groups, and not ${first + count}`);
    const pieces: ParquetPiece[] = [];
    let firstRow = groups.slice(0, first).reduce((sum, { rows }) => sum + rows, 0);
    let bytes = Number.POSITIVE_INFINITY;
    for (let i = first; i < first + count; i++) {
      const group = groups[i]!;
      if (bytes + bytesOf(group) > bytesMax) {
        pieces.push({ file, footer, range: [i, 0], groups: [], firstRow });
        bytes = 0;
      }
      const piece = pieces.at(-1)!;
      piece.groups.push(group);
      piece.range = [piece.range[0], piece.groups.length];
      bytes += bytesOf(group);
      firstRow += group.rows;
    }
    return pieces;
  });
}

/** @param columns column indexes in the file. @returns the path of a local file that contains these columns */
export async function fetchPiece(
  cache: UsedFiles,
  { file, footer, range, groups }: ParquetPiece,
  columns: readonly number[],
): Promise<string> {
  const local = cache.use(cacheKey(file, range.join('+')), file.version !== undefined);
  await local.complete(['end'], async () => {
    const end = chooseRowGroups(footer, range);
    await write(local, 'w', [end], file.size - end.length);
    return end.length;
  });
  await local.complete(columns, async (missing) => {
    const ranges = coalesce(groups.flatMap(({ chunks }) => missing.map((column) => chunks[column as number]!)));
    await inParallel(ranges, READS_AT_ONCE, async ({ start, end }) => {
      const written = await write(local, 'r+', file.read(start, end - start), start);
      if (written < end - start) throw new DatasetError('InputCorrupt', `${file.path} ends before the values that it describes`);
    });
    return ranges.reduce((sum, { start, end }) => sum + end - start, 0);
  });
  return local.path;
}

async function write(
  { path }: LocalFile,
  flag: 'w' | 'r+',
  parts: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  start: number,
): Promise<number> {
  const local = await open(path, flag);
  let at = start;
  try {
    for await (const part of parts) {
      await local.write(part, 0, part.length, at);
      at += part.length;
    }
  } finally {
    await local.close();
  }
  return at - start;
}

function coalesce(ranges: readonly Span[]): Span[] {
  const all: Span[] = [];
  for (const { start, end } of [...ranges].sort((a, b) => a.start - b.start)) {
    const last = all.at(-1);
    if (last && start - last.end <= GAP_BYTES_MAX) last.end = Math.max(last.end, end);
    else all.push({ start, end });
  }
  return all;
}
