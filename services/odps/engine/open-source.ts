/** Opens a set of files as one table of a query. `used` records which cached local files the query uses. */

import type { DuckDBConnection } from '@duckdb/node-api';
import {
  type analyzeQuery,
  asTableFiles,
  detectFormat,
  divideCsvFiles,
  FileInput,
  type InputSlice,
  openTable,
  type SourceTable,
  type SparseTable,
  sparseTable,
  type TypedTable,
  type UsedFiles,
  withSqlHints,
} from '../../datasets/client.ts';
import type { TableColumn, TableReading } from '../../datasets/contract.ts';
import type { QueryTablePlan } from '../../fuxi/query-contract.ts';
import type { FileFormat } from '../core/format-of-name.ts';
import type { FileOptions } from '../core/read-file-options.ts';
import type { StoredTable, TableFile } from '../core/stored-table.ts';
import { datesOfColumn } from '../store/text-dates.ts';
import type { FileServices, FoundFile } from './find-files.ts';
import type { QueryServices } from './open-query.ts';
import { findPartitions, knownRanges, type PartitionedFiles } from './partitions.ts';
import { planReading } from './plan-reading.ts';
import { tooLarge } from './too-large.ts';

export type QueryTable = (SourceTable | SparseTable) & {
  /** Describes the files, so that each instance of a job can read its part of them. */
  source: TableSource;
  partitioned?: PartitionedFiles | undefined;
  /** Notices for the user about how the files are read. */
  notes?: readonly string[];
  /** Set for CSV: for each file, the offsets of rows that divide it into parts of about this size. */
  rowStarts?(partBytes: number): Promise<number[][]>;
  /** Set only for an OTS table: the number of items copied when the query was opened. */
  otsItems?: number;
};

/** Where the rows of a table come from. `reading` has the inferred schema and dialect. */
export interface TableSource {
  format: QueryTablePlan['format'];
  files: readonly string[];
  versions: readonly string[];
  /** Whether `versions` identify immutable content. */
  isFixed: boolean;
  sizes: readonly number[];
  reading: TableReading;
  /** Whether the query reads all columns, as with `select *`. */
  isStar: boolean;
  /** The columns that the query names, in lowercase. */
  namedColumns?: string[];
  /** Indexes of the files that the query does not need. Parquet is pruned by row group instead. */
  skipped: Set<number>;
}

export const isOtsTable = ({ otsItems }: QueryTable): boolean => otsItems !== undefined;

export const notesOfTable = ({ notes = [] }: QueryTable): string[] => notes.map((note) => withSqlHints(note));

/** Prepares the tables for `bindQuery`. */
export const separateEmpty = (all: readonly QueryTable[]): { tables: QueryTable[]; empty: TypedTable[] } => ({
  tables: all.filter(({ source }) => !source.reading.isEmpty),
  empty: all.flatMap(({ name, source: { reading } }) => (reading.isEmpty ? { name, columns: reading.columns } : [])),
});

/** Total size of the files that the query needs. */
export const bytesOf = ({ source: { sizes, skipped } }: QueryTable): number =>
  sizes.reduce((sum, size, i) => (skipped.has(i) ? sum : sum + size), 0);

/** Holds the signal that aborts file fetches. Each run of the query replaces the signal with its own. */
export interface FetchSignal {
  signal: AbortSignal;
}

/** The files and options from which a query's table is opened. */
export interface Source {
  name: string;
  files: readonly (FoundFile & Partial<Pick<TableFile, 'partition' | 'ranges'>>)[];
  /** Set for catalogue tables. */
  columns?: (StoredTable['columns'][number] & Pick<TableColumn, 'isVirtual'>)[];
  partitionedBy?: number[];
  /** @default detected from the files */
  format?: TableSource['format'];
  options?: FileOptions;
  /** Expected column names, besides those in the query. They help to tell a header row from data. */
  named?: readonly string[];
  /** Set if the schema is known already. */
  reading?: TableReading;
}

export interface SourceServices extends Pick<QueryServices, 'storage' | 'inputBytesMax'> {
  files: Pick<FileServices, 'sharedDirectories'>;
}

interface SourceOptions {
  analysis: Awaited<ReturnType<typeof analyzeQuery>>;
  types: Readonly<Record<string, string>> | undefined;
  directory: string;
  fetching: FetchSignal;
  used: UsedFiles;
}

/** Infers how to read files as a table. Rows are fetched later, when the table is filled. */
export async function openSource(
  { storage, inputBytesMax, files: { sharedDirectories = [] } }: SourceServices,
  connection: DuckDBConnection,
  from: Source,
  { analysis, types, directory, fetching, used }: SourceOptions,
): Promise<QueryTable> {
  const { name, files: found, columns } = from;
  const files = found.map((file) => file.path);
  const versions = found.map(({ version = '' }) => version);
  const sizes = found.map(({ size }) => size);
  const inputOf = (kind: TableSource['format']): FileInput => new FileInput(storage, sharedDirectories, { kind });
  const format =
    from.format ?? (columns ? 'parquet' : await detectFormat(asTableFiles(inputOf('parquet'), { files, versions, sizes }), from.options));
  const input = inputOf(format);
  const filesOf = (reader: FileInput) => asTableFiles(reader, { files, versions, sizes }, () => fetching.signal.throwIfAborted());
  const parquet = filesOf(input).map((file, i) => {
    const { version, isFixed, size } = found[i]!;
    // A catalogue table's files are immutable.
    return { ...file, version: columns ? 'table' : isFixed ? `${version} ${size}` : undefined };
  });
  const expectedNames = new Set([...analysis.columns, ...(from.named ?? [])]);
  const knownReading = from.reading ?? (columns && { columns: columns.map((column) => ({ ...column, ...datesOfColumn(column, found) })) });
  const table: TableReading = knownReading
    ? structuredClone(knownReading)
    : await planReading(connection, from, { format: format as FileFormat, files: parquet, named: expectedNames, types, directory, used });
  const partitioned = findPartitions(from, table, analysis.columns);
  const skipped = new Set<number>();
  const isFixed = columns !== undefined || found.every((file) => file.isFixed);
  const isStar = analysis.isStar || analysis.namesRows === true;
  const namedColumns = table.columns.map((column) => column.name.toLowerCase()).filter((column) => analysis.columns.has(column));
  const source: TableSource = { format, files, versions, isFixed, sizes, reading: table, isStar, namedColumns, skipped };
  const { notes = [] } = table;
  if (format === 'parquet') {
    const described = parquet.map((file, i) => ({
      ...file,
      ...(partitioned ? { partition: partitioned.partitionIndexes[i]! } : {}),
      ...(columns ? { ranges: knownRanges(found[i]!, columns) } : {}),
    }));
    return { ...sparseTable(connection, name, described, table.columns, { used }), source, partitioned, notes };
  }
  const ranges = sizes.map((size, i): [number, number, number] => [i, 0, size]);
  const plan = { files, versions, table, instances: [ranges] };
  async function* neededBlocks(): AsyncGenerator<InputSlice> {
    yield* input.pieces({ ...plan, instances: [ranges.filter(([i]) => !skipped.has(i))] }, 0);
  }
  const pieces = withLimits(neededBlocks(), inputBytesMax, fetching);
  const opened = await openTable(connection, name, { kind: 'files', format: { kind: format }, pieces }, plan, analysis, directory);
  // Offsets count the stored bytes, so these files are not read as text.
  const rowStarts = (partBytes: number) =>
    divideCsvFiles(
      filesOf(inputOf('parquet')).map((file, i) => (skipped.has(i) ? { ...file, size: 0 } : file)),
      table,
      partBytes,
    );
  return { ...opened!, source, partitioned, notes, ...(format === 'csv' && { rowStarts }) };
}

/** Enforces cancellation and the size limit while reading, because compressed files expand. */
async function* withLimits(pieces: AsyncIterable<InputSlice>, bytesMax: number, fetching: FetchSignal): AsyncGenerator<InputSlice> {
  let bytes = 0;
  for await (const piece of pieces) {
    fetching.signal.throwIfAborted();
    bytes += piece.end - piece.start;
    if (bytes > bytesMax) throw tooLarge(`${piece.path} has even more when it is decompressed`, bytesMax);
    yield piece;
  }
}
