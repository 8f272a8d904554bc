/** Merges the schemas of Parquet files, so that all instances read them with the same types. Only the footers are fetched. */

import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { parseType } from '../../base/column-type.ts';
import { inParallel } from '../../base/in-parallel.ts';
import { asWarnings, joinNotes } from '../../base/notes.ts';
import { quoted, quotedName } from '../../base/sql-quote.ts';
import { scalarNamesIn, tagName } from '../../base/stored-type.ts';
import { DatasetError, type TableColumn, type TableReading } from '../contract.ts';
import { PARQUET_MAGIC, TRAILER_BYTES } from '../core/parquet.ts';
import { partialColumnNotes } from '../core/partial-columns.ts';
import { withPathColumns } from '../core/path-columns.ts';
import { renamedNotes } from '../core/unique-names.ts';
import { duckDbMessage, withoutSql } from '../duckdb/database.ts';
import type { TableFile } from '../schema/samples.ts';
import { type FooterSummary, summarizeFooter, withTypesOfValues } from './footer-summary.ts';

const TAIL_READ_BYTES = 64 << 10;
const FILES_AT_ONCE = 16;
/** More files are only sampled, since the files of one table have similar schemas. */
const FILES_MAX = 1_000;

/** @param scratch a directory that DuckDB may read. @param readFooter returns a file's footer */
export async function inferParquetSchema<File extends TableFile>(
  connection: DuckDBConnection,
  files: readonly File[],
  scratch: string,
  readFooter: (file: File) => Promise<Buffer> = readFooterBytes,
): Promise<TableReading> {
  const directory = await mkdtemp(join(scratch, 'parquet-'));
  const step = Math.ceil(files.length / FILES_MAX);
  const sampledFiles = files.filter((_, i) => i % step === 0);
  const path = (i: number): string => join(directory, `${i}.parquet`);
  const summaries: (FooterSummary | undefined)[] = [];
  const store = async ([i, file]: [number, File]): Promise<void> => {
    const footer = await readFooter(file);
    summaries[i] = summarizeFooter(footer);
    await writeFile(path(i), Buffer.concat([PARQUET_MAGIC, footer]));
  };
  try {
    await inParallel(sampledFiles.entries(), FILES_AT_ONCE, store);
    const withRows = [...summaries.keys()].filter((i) => summaries[i]?.hasRows !== false);
    // A file without rows decides nothing, unless all files are like that.
    const list = `[${(withRows.length > 0 ? withRows : [...summaries.keys()]).map((i) => quoted(path(i))).join(', ')}]`;
    const found = await connection
      .runAndReadAll(`select column_name, column_type from (describe from read_parquet(${list}, union_by_name = true))`)
      .catch((error) => {
        const message = withoutSql(duckDbMessage(error));
        const at = Math.max(
          0,
          sampledFiles.findIndex((_, i) => message.includes(path(i))),
        );
        throw new DatasetError('InputCorrupt', `${sampledFiles[at]!.path}: ${message.replaceAll(path(at), sampledFiles[at]!.path)}`, {
          cause: error,
        });
      });
    const exact = sampledFiles.length > 1 ? await typesOfLongIds(connection, list) : new Map();
    const texts = [...exact].flatMap(([name, { type }]) => (type === 'VARCHAR' ? [name] : []));
    const merged: TableColumn[] = [];
    for (const [name, type] of found.getRows() as [string, string][])
      merged.push({ name, type: await withFieldNames(connection, list, name, type), ...exact.get(name) });
    const columns = await withTypesOfValues(
      connection,
      merged,
      withRows.flatMap((i) => (summaries[i] ? { ...summaries[i], path: path(i) } : [])),
    );
    const names = columns.map(({ name }) => name);
    const notes = joinNotes(
      asWarnings(renamedNotes(await namesInFiles(connection, list, names), names)),
      asWarnings(partialColumnNotes(withRows.map((i) => ({ path: sampledFiles[i]!.path, names: summaries[i]?.names ?? names })))),
      step > 1
        ? [`the columns are those of ${sampledFiles.length} of the ${files.length} files; one that only other files have is left out`]
        : [],
      asWarnings(
        texts.length > 0 ? [`${texts.join(', ')}: text, because some files have long whole numbers and others have decimals`] : [],
      ),
    );
    const reading: TableReading = { columns, ...(step > 1 ? { sampled: true } : withRows.length === 0 && { isEmpty: true }) };
    return withPathColumns({ ...reading, ...notes }, files);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** DuckDB writes a union as a struct whose first field has no name. It then describes that struct without any names, which is no valid SQL. */
async function withFieldNames(connection: DuckDBConnection, list: string, column: string, described: string): Promise<string> {
  if (!scalarNamesIn(parseType(described)).includes('STRUCT')) return described;
  const result = await connection.run(`select ${quotedName(column)} from read_parquet(${list}, union_by_name = true) where false`);
  const type = String(result.columnType(0));
  const names = [...type.matchAll(/"((?:[^"]|"")*)"/g)].map(([, name]) => ({ name: name! }));
  return type.replaceAll('STRUCT("" ', `STRUCT(${quotedName(tagName(names))} `);
}

/** The columns' original names. DuckDB appends a number to a name that differs from an earlier one only in case. */
async function namesInFiles(connection: DuckDBConnection, list: string, names: readonly string[]): Promise<readonly string[]> {
  const base = (name: string): string => name.replace(/_\d+$/, '');
  const all = new Set(names.map((name) => name.toLowerCase()));
  if (!names.some((name) => base(name) !== name && all.has(base(name).toLowerCase()))) return names;
  const stored = new Set((await connection.runAndReadAll(`select distinct name from parquet_schema(${list})`)).getRows().map(String));
  return names.map((name) => (stored.has(name) ? name : base(name)));
}

/**
 * Finds exact types for columns that are floats in some files, and in others integers too large for a DOUBLE (long ids). Such a column is BIGINT if
 * its floats are all null, as pandas writes an empty column; otherwise it is text.
 */
async function typesOfLongIds(
  connection: DuckDBConnection,
  list: string,
): Promise<Map<string, Pick<TableColumn, 'type' | 'also' | 'isMixed'>>> {
  // Check the schemas first, because reading all statistics is slow.
  const different = `select 1 from parquet_schema(${list}) group by name having count(distinct type) > 1`;
  if ((await connection.runAndReadAll(different)).currentRowCount === 0) return new Map();
  const longest =
    "max(case when type = 'INT64' then greatest(abs(try_cast(stats_min as hugeint)), abs(try_cast(stats_max as hugeint))) end)";
  const found = await connection.runAndReadAll(
    `select path_in_schema, bool_and(type = 'INT64' or stats_null_count = num_values) from parquet_metadata(${list})
     group by path_in_schema having count(distinct type) > 1 and ${longest} > 9007199254740992`,
  );
  return new Map(
    found
      .getRows()
      .map(([name, areIds]) => [String(name), { ...(areIds ? { type: 'BIGINT' } : { type: 'VARCHAR', also: 'DOUBLE' }), isMixed: true }]),
  );
}

/** @returns the bytes from the start of the footer to the end of the file */
export async function readFooterBytes(file: TableFile): Promise<Buffer> {
  const end = await readTail(file, TAIL_READ_BYTES);
  const footerBytes = end.length < TRAILER_BYTES ? 0 : end.readUInt32LE(end.length - TRAILER_BYTES) + TRAILER_BYTES;
  if (footerBytes > file.size) return end;
  return footerBytes > end.length ? readTail(file, footerBytes) : end.subarray(-footerBytes);
}

async function readTail(file: TableFile, bytes: number): Promise<Buffer> {
  const start = Math.max(0, file.size - bytes);
  const parts: Uint8Array[] = [];
  for await (const part of file.read(start, file.size - start)) parts.push(part);
  return Buffer.concat(parts);
}
