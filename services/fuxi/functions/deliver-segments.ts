/** Delivers a function's result to the attempt's outputs. A single Parquet segment is uploaded as it is, and DuckDB converts or merges the rest. */
import { createReadStream } from 'node:fs';
import { rm, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { typeSql } from '../../base/column-type.ts';
import { quoted, quotedName } from '../../base/sql-quote.ts';
import type { TableFile } from '../../datasets/schema/samples.ts';
import type { OneOutput, Resources } from '../contract.ts';
import { decodedRowsSql } from '../core/columns/json-rows.ts';
import type { DeclaredColumn } from '../core/columns/merge-columns.ts';
import type { AttemptOutput } from '../runner/output/output.ts';
import type { FilesOutput } from '../runner/output/output-files.ts';
import { outputPartsOf } from '../runner/output/output-several.ts';
import { deliverBytes, deliverResult, isParquet } from '../sql/deliver-result.ts';
import { withDatabase } from './attempt-database.ts';
import type { Segment } from './function-messages.ts';
import { readDescription } from './original-types.ts';
import { readMergedColumns } from './read-schema.ts';
import { describeRows, writeTable } from './write-table.ts';

export interface Delivery {
  outputs: readonly OneOutput[];
  output: AttemptOutput;
  resources: Resources;
  directory: string;
}

/** The most files in one union. Each has its own reader, and DuckDB limits the depth of a query. */
const UNION_FILES_MAX = 50;
/** DuckDB's default limit of a JSON line. A higher one needs more memory. */
const LINE_BYTES_MIN = 16 << 20;
const UTF8_BYTES_PER_UNIT_MAX = 3;

export async function deliverSegments(segments: readonly Segment[], { outputs, output, resources, directory }: Delivery): Promise<void> {
  const first = segments[0]!;
  if (segments.length === 1 && !first.columns && outputs.every(isParquet)) {
    await Promise.all(outputPartsOf(output).map((part) => deliverBytes(pathOf(first, directory), first.rows, part as FilesOutput)));
    return;
  }
  const originals = first.columns ? undefined : await readDescription(await localTableFile(pathOf(segments.at(-1)!, directory)));
  await withDatabase(resources, directory, async (connection) => {
    const { query, columns } =
      segments.length === 1 && first.columns
        ? { query: linesQuery(first, directory), columns: first.columns }
        : await mergeSegments(connection, segments, directory);
    await deliverResult(connection, query, outputs, join(directory, 'result'), output, {
      columns,
      rowBytes: rowBytesOf(segments),
      originals,
    });
  });
}

export const rowBytesOf = (segments: readonly Segment[]): number =>
  segments.reduce((sum, { bytes }) => sum + bytes, 0) /
  Math.max(
    1,
    segments.reduce((sum, { rows }) => sum + rows, 0),
  );

const pathOf = ({ file }: Segment, directory: string): string => join(directory, basename(file));

function linesQuery(segment: Segment, directory: string): string {
  const lineBytesMax = Math.max(LINE_BYTES_MIN, UTF8_BYTES_PER_UNIT_MAX * segment.lineLengthMax! + 1);
  return decodedRowsSql(pathOf(segment, directory), segment.columns!, lineBytesMax);
}

export async function mergeSegments(
  connection: DuckDBConnection,
  segments: readonly Segment[],
  directory: string,
): Promise<{ query: string; columns: DeclaredColumn[] }> {
  let paths: string[] = [];
  for (const segment of segments) paths.push(await asParquet(connection, segment, directory));
  const merged = await readMergedColumns(connection, await Promise.all(paths.map(localTableFile)), directory);
  const columns = merged.map(({ name, type }) => ({ name, type }));
  while (paths.length > UNION_FILES_MAX) {
    const joined: string[] = [];
    for (let at = 0; at < paths.length; at += UNION_FILES_MAX) {
      const parts = paths.slice(at, at + UNION_FILES_MAX);
      joined.push(`${parts[0]}.joined`);
      await writeTable(
        connection,
        `(${await unionQuery(connection, parts, columns)})`,
        { columns, rowBytes: rowBytesOf(segments) },
        joined.at(-1)!,
      );
      await Promise.all(parts.map((path) => rm(path)));
    }
    paths = joined;
  }
  return { query: await unionQuery(connection, paths, columns), columns };
}

async function asParquet(connection: DuckDBConnection, segment: Segment, directory: string): Promise<string> {
  const path = pathOf(segment, directory);
  if (!segment.columns) return path;
  await writeTable(
    connection,
    `(${linesQuery(segment, directory)})`,
    { columns: segment.columns, rowBytes: rowBytesOf([segment]) },
    `${path}.parquet`,
  );
  await rm(path);
  return `${path}.parquet`;
}

async function unionQuery(connection: DuckDBConnection, paths: readonly string[], columns: readonly DeclaredColumn[]): Promise<string> {
  const queries: string[] = [];
  for (const path of paths) {
    const rows = `read_parquet(${quoted(path)}, hive_partitioning = false)`;
    const stored = new Set((await describeRows(connection, rows)).map(({ name }) => name));
    const values = columns.map(
      ({ name, type }) => `cast(${stored.has(name) ? quotedName(name) : 'null'} as ${typeSql(type)}) as ${quotedName(name)}`,
    );
    queries.push(`select ${values.join(', ')} from ${rows}`);
  }
  return queries.join(' union all ');
}

export async function localTableFile(path: string): Promise<TableFile> {
  const { size } = await stat(path);
  const read = (start: number, length: number): AsyncIterable<Uint8Array> =>
    createReadStream(path, { start, end: Math.max(start, Math.min(size, start + length) - 1), highWaterMark: 1 << 20 });
  return { path, size, isCompressed: false, read };
}
