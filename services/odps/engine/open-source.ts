/** Files as a table of a query. */
import type { DuckDBConnection } from '@duckdb/node-api';
import {
  FileInput,
  filesOf,
  openTable,
  type Piece,
  type queryFacts,
  type SourceTable,
  type SparseTable,
  sparseTable,
  type UsedFiles,
} from '../../datasets/client.ts';
import type { TableColumn, TableReading } from '../../datasets/contract.ts';
import type { QueryTablePlan } from '../../fuxi/query-contract.ts';
import type { FileFormat } from '../core/format-of-name.ts';
import type { FileOptions } from '../core/read-file-options.ts';
import type { StoredTable, TableFile } from '../store/stored-table.ts';
import type { FileServices, FoundFile } from './find-files.ts';
import { formatOf } from './format-of.ts';
import type { QueryServices } from './open-query.ts';
import { findPartitions, knownRanges, type PartitionedFiles } from './partitions.ts';
import { planReading } from './plan-reading.ts';
import { tooLarge } from './too-large.ts';

export type QueryTable = (SourceTable | SparseTable) & {
  /** For instances that read a part of it. */
  source: TableSource;
  partitioned?: PartitionedFiles | undefined;
  /** What people should know about how the files are read. */
  notes?: readonly string[];
  /** Only of a table of OTS: how many items were copied when the query was opened. */
  otsItems?: number;
};

/** Where the rows of a table come from. */
export interface TableSource {
  format: QueryTablePlan['format'];
  files: readonly string[];
  versions: readonly string[];
  /** A file that has another content has another version. */
  isFixed: boolean;
  sizes: readonly number[];
  reading: TableReading;
  /** The query reads all columns. */
  isStar: boolean;
  /** The places of files that the query does not need. Those of Parquet are left out in parts. */
  skipped: Set<number>;
}

export const isOfOts = ({ otsItems }: QueryTable): boolean => otsItems !== undefined;

/** Of the files that the query needs. */
export const bytesOf = ({ source: { sizes, skipped } }: QueryTable): number =>
  sizes.reduce((sum, size, i) => (skipped.has(i) ? sum : sum + size), 0);

/** Ends the fetching of files. Each run sets its own signal. */
export interface Fetching {
  signal: AbortSignal;
}

/** Files that are one table in the query. */
export interface Source {
  name: string;
  files: readonly (FoundFile & Partial<Pick<TableFile, 'partition' | 'ranges'>>)[];
  /** Of tables in the catalogue. */
  columns?: (StoredTable['columns'][number] & Pick<TableColumn, 'isVirtual'>)[];
  partitionedBy?: number[];
  /** @default by the names of the files */
  format?: TableSource['format'];
  options?: FileOptions;
  /** Columns that are expected, besides those that the query names. They tell a header from data. */
  named?: readonly string[];
  /** If a job has decided it already. */
  reading?: TableReading;
}

export interface SourceServices extends Pick<QueryServices, 'storage' | 'inputBytesMax'> {
  files: Pick<FileServices, 'sharedDirectories'>;
}

interface SourceOptions {
  facts: Awaited<ReturnType<typeof queryFacts>>;
  types: Readonly<Record<string, string>> | undefined;
  directory: string;
  fetching: Fetching;
  used: UsedFiles;
}

/** Decides how files are read as a table. Their rows come when it is filled. */
export async function openSource(
  { storage, inputBytesMax, files: { sharedDirectories = [] } }: SourceServices,
  connection: DuckDBConnection,
  from: Source,
  { facts, types, directory, fetching, used }: SourceOptions,
): Promise<QueryTable> {
  const { name, files: found, columns } = from;
  const format = from.format ?? formatOf(from);
  const input = new FileInput(storage, sharedDirectories, { kind: format });
  const files = found.map((file) => file.path);
  const versions = found.map(({ version = '' }) => version);
  const sizes = found.map(({ size }) => size);
  const looked = filesOf(input, { files, versions, sizes }, () => fetching.signal.throwIfAborted());
  const parquet = looked.map((file, i) => {
    const { version, isFixed, size } = found[i]!;
    // The files of tables never change.
    return { ...file, version: columns ? 'table' : isFixed ? `${version} ${size}` : undefined };
  });
  const named = new Set([...facts.columns, ...(from.named ?? [])]);
  const known = from.reading ?? (columns && { columns });
  const table: TableReading = known
    ? structuredClone(known)
    : await planReading(connection, from, { format: format as FileFormat, files: parquet, named, types, directory, used });
  const partitioned = findPartitions(from, table, facts.columns);
  const skipped = new Set<number>();
  const isFixed = columns !== undefined || found.every((file) => file.isFixed);
  const source: TableSource = { format, files, versions, isFixed, sizes, reading: table, isStar: facts.isStar, skipped };
  const { notes = [] } = table;
  if (format === 'parquet') {
    const described = parquet.map((file, i) => ({
      ...file,
      ...(partitioned ? { partition: partitioned.places[i]! } : {}),
      ...(columns ? { ranges: knownRanges(found[i]!, columns) } : {}),
    }));
    return { ...sparseTable(connection, name, described, table.columns, { used }), source, partitioned, notes };
  }
  const ranges = sizes.map((size, i): [number, number, number] => [i, 0, size]);
  const plan = { files, versions, table, instances: [ranges] };
  async function* needed(): AsyncGenerator<Piece> {
    yield* input.pieces({ ...plan, instances: [ranges.filter(([i]) => !skipped.has(i))] }, 0);
  }
  const pieces = watched(needed(), inputBytesMax, fetching);
  const opened = await openTable(connection, name, { kind: 'files', format: { kind: format }, pieces }, plan, facts, directory);
  return { ...opened!, source, partitioned, notes };
}

/** Packed files have more text than bytes. */
async function* watched(pieces: AsyncIterable<Piece>, bytesMax: number, fetching: Fetching): AsyncGenerator<Piece> {
  let bytes = 0;
  for await (const piece of pieces) {
    fetching.signal.throwIfAborted();
    bytes += piece.end - piece.start;
    if (bytes > bytesMax) throw tooLarge(`${piece.path} has even more when it is unpacked`, bytesMax);
    yield piece;
  }
}
