/** Reads the columns of a task's table from the footers of all its files. Files with equal columns are summarised together, which bounds memory. */

import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { leavesOf, parseType, typeSql } from '../../base/column-type.ts';
import { inParallelUntilFailure } from '../../base/in-parallel.ts';
import { asWarnings } from '../../base/notes.ts';
import { quoted } from '../../base/sql-quote.ts';
import { scalarName } from '../../base/stored-type.ts';
import type { IsoTimes, OriginalTypes, RegionalDates, TableColumn, TableReading } from '../../datasets/contract.ts';
import { columnStatistics } from '../../datasets/core/column-statistics.ts';
import { mergeTimes } from '../../datasets/core/iso-times.ts';
import { PARQUET_MAGIC } from '../../datasets/core/parquet.ts';
import { metadataValue, readFooter, schemaKey } from '../../datasets/core/parquet-footer.ts';
import { readFooterBytes } from '../../datasets/parquet/infer-parquet-schema.ts';
import type { TableFile } from '../../datasets/schema/samples.ts';
import { FuxiError } from '../contract.ts';
import { jsonFormOf } from '../core/columns/json-documents.ts';
import { COLUMNS_KEY, type DeclaredColumn, type MergedColumn, mergeColumns, type PartColumn } from '../core/columns/merge-columns.ts';
import { OriginalTypesFinder } from './original-types.ts';
import { describeRows } from './write-table.ts';

const FILES_AT_ONCE = 16;

/** The files that declare the same columns. */
interface FileGroup {
  firstIndex: number;
  hasRows: boolean;
  columns: Promise<PartColumn[]>;
}

/** @param scratch a directory that DuckDB may read. Errors: InvalidJob if no type holds all values of a column, InputCorrupt. */
export async function readTableSchema(connection: DuckDBConnection, files: readonly TableFile[], scratch: string): Promise<TableReading> {
  return readingOf(await mergeFooters(files, (footerBytes) => describeFooter(connection, footerBytes, scratch)));
}

/** The same for a single file in memory, without DuckDB. Undefined unless the file declares valid columns. */
export async function readDeclaredSchema(path: string, bytes: Buffer): Promise<TableReading | undefined> {
  async function* read(start: number, length: number): AsyncGenerator<Uint8Array> {
    yield bytes.subarray(start, start + length);
  }
  const merged = await mergeFooters([{ path, size: bytes.length, isCompressed: false, read }], async () => []).catch(() => undefined);
  return merged?.columns.length ? readingOf(merged) : undefined;
}

export const readMergedColumns = (connection: DuckDBConnection, files: readonly TableFile[], scratch: string): Promise<MergedColumn[]> =>
  mergeFooters(files, (footerBytes) => describeFooter(connection, footerBytes, scratch)).then(({ columns }) => columns);

interface MergedFooters {
  columns: MergedColumn[];
  hasRows: boolean;
  /** The columns that have a value other than 0. */
  nonZero: Set<string>;
  /** An example from each column of text such as `99,25`. */
  regional: Map<string, string>;
  dates: Map<string, RegionalDates>;
  nestedDates: Map<string, NonNullable<TableColumn['nestedDates']>>;
  times: Map<string, IsoTimes | undefined>;
  originals: OriginalTypes | undefined;
}

function readingOf({ columns, hasRows, nonZero, regional, dates, nestedDates, times, originals }: MergedFooters): TableReading {
  const withZeros = (column: TableColumn): TableColumn =>
    column.hasOnlyNulls || nonZero.has(column.name) ? column : { ...column, hasOnlyZeros: true };
  const withDates = (column: TableColumn): TableColumn =>
    column.type === 'VARCHAR' && dates.has(column.name) ? { ...column, dates: dates.get(column.name) } : column;
  const withNested = (column: TableColumn): TableColumn =>
    nestedDates.has(column.name) ? { ...column, nestedDates: nestedDates.get(column.name)! } : column;
  const withTimes = (column: TableColumn): TableColumn => (times.has(column.name) ? { ...column, times: times.get(column.name) } : column);
  const warnings = [...regional].map(
    ([name, example]) =>
      `${name} is text here, such as "${example}", and sorts as text; for numbers, cast it to a decimal in the query that reads the files`,
  );
  return {
    columns: columns.map(tableColumn).map(withZeros).map(withDates).map(withNested).map(withTimes),
    ...(!hasRows && { isEmpty: true }),
    ...(originals && { originals }),
    ...asWarnings(warnings),
  };
}

/** Finds the columns of a file that declares none. */
type DescribeFooter = (footerBytes: Buffer) => Promise<DeclaredColumn[]>;

async function mergeFooters(files: readonly TableFile[], describe: DescribeFooter): Promise<MergedFooters> {
  const groups = new Map<string, FileGroup>();
  const [nonZero, regional] = [new Set<string>(), new Map<string, string>()];
  const dates = new Map<string, RegionalDates>();
  const nestedDates: MergedFooters['nestedDates'] = new Map();
  const times: MergedFooters['times'] = new Map();
  const originals = new OriginalTypesFinder();
  const addFile = async ([index, file]: [number, TableFile]): Promise<void> => {
    const footerBytes = await readFooterBytes(file);
    const footer = readFooter(footerBytes);
    const declared = metadataValue(footer, COLUMNS_KEY);
    const key = declared ?? schemaKey(footer);
    const group = groups.get(key) ?? { firstIndex: index, hasRows: false, columns: emptyColumns(declared, footerBytes, describe) };
    groups.set(key, group);
    group.firstIndex = Math.min(group.firstIndex, index);
    const statistics = columnStatistics(footer);
    originals.add(index, file, footer, statistics.columns);
    group.hasRows ||= statistics.rows > 0;
    for (const column of await group.columns) {
      const {
        hasOnlyNulls = false,
        filledLeaves,
        hasOnlyZeros,
        regionalNumber,
        dates: ownDates,
        nestedDates: ownNested = [],
        times: ownTimes,
        magnitude = Number.POSITIVE_INFINITY,
      } = statistics.columns.get(column.name) ?? {};
      const isNested = ['list', 'struct', 'map', 'union'].includes(column.type.kind);
      if (!hasOnlyZeros || isNested) nonZero.add(column.name);
      if (regionalNumber) regional.set(column.name, regionalNumber);
      if (ownDates) dates.set(column.name, ownDates);
      const known = nestedDates.get(column.name) ?? [];
      const added = ownNested.filter((key) => !known.some(({ name }) => name === key.name));
      if (added.length > 0) nestedDates.set(column.name, [...known, ...added]);
      if (ownTimes) times.set(column.name, mergeTimes(times.get(column.name), ownTimes));
      column.hasOnlyNulls &&= statistics.rows === 0 || column.type.kind === 'null' || (hasOnlyNulls && !isNested);
      column.filledLeaves = leavesOf(column.type).map((_, i) => column.filledLeaves?.[i] || (filledLeaves?.[i] ?? true));
      // A UHUGEINT is stored as text, whose statistics tell no magnitude.
      const isUnbounded = !hasOnlyNulls && leavesOf(column.type).some((leaf) => scalarName(leaf) === 'UHUGEINT');
      column.magnitude = Math.max(column.magnitude, isUnbounded ? Number.POSITIVE_INFINITY : magnitude);
    }
  };
  // An instance without input leaves an empty file.
  const written = files.filter(({ size }) => size > 0);
  await inParallelUntilFailure(written.entries(), FILES_AT_ONCE, (entry) =>
    addFile(entry).catch((error) => {
      if (!(error instanceof RangeError || error instanceof SyntaxError)) throw error;
      throw new FuxiError('InputCorrupt', `${entry[1].path} can't be read: ${error.message}`, { cause: error });
    }),
  );
  const ordered = [...groups.values()].sort((a, b) => a.firstIndex - b.firstIndex);
  return {
    columns: mergeColumns(await Promise.all(ordered.map((group) => group.columns))),
    hasRows: ordered.some((group) => group.hasRows),
    nonZero,
    regional,
    dates,
    nestedDates,
    times,
    originals: originals.result(),
  };
}

/** The file's columns, before any statistics are added. */
async function emptyColumns(declared: string | undefined, footerBytes: Buffer, describe: DescribeFooter): Promise<PartColumn[]> {
  const columns: DeclaredColumn[] = declared === undefined ? await describe(footerBytes) : JSON.parse(declared, checkedType);
  return columns.map((column) => ({ ...column, hasOnlyNulls: true, magnitude: 0 }));
}

/** A program writes its own footer, and the worker puts these parts of a type into SQL without quotes. */
function checkedType(_key: string, value: Record<string, unknown> | null): unknown {
  const parts = [value?.kind === 'scalar' && value.name, value?.width, value?.scale, value?.size];
  if (parts.some((part) => !/^([\w ]+|GEOMETRY\('[^']*'\))$/.test(String(part)))) throw new SyntaxError('it declares an invalid type');
  return value;
}

async function describeFooter(connection: DuckDBConnection, footerBytes: Buffer, scratch: string): Promise<DeclaredColumn[]> {
  const directory = await mkdtemp(join(scratch, 'footer-'));
  try {
    const path = join(directory, 'footer.parquet');
    await writeFile(path, Buffer.concat([PARQUET_MAGIC, footerBytes]));
    const columns = await describeRows(connection, `read_parquet(${quoted(path)}, hive_partitioning = false)`);
    return columns.map(({ name, type }) => ({ name, type: parseType(type) }));
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** A column without any value is text, or a number if a query calculates with it. */
function tableColumn({
  name,
  type,
  isWidened,
  hasOnlyNulls,
  also = type.kind === 'null' ? 'DOUBLE' : undefined,
}: MergedColumn): TableColumn {
  const [sql, asJson] = [typeSql(type), jsonFormOf({ name, type })];
  // Files have a UHUGEINT as text or as a decimal. The mark also keeps a runner of 0.4 from passing that text to Arrow.
  const hasSeveralForms = isWidened || sql.includes('UHUGEINT');
  return {
    name,
    type: sql,
    ...(hasSeveralForms ? { isWidened: true } : {}),
    ...(asJson && { asJson }),
    ...(hasOnlyNulls && { hasOnlyNulls }),
    ...(also && sql === 'VARCHAR' ? { also } : {}),
  };
}
