import { open } from 'node:fs/promises';
import type { DuckDBConnection } from '@duckdb/node-api';
import { quoted, quotedName } from '../../base/sql-quote.ts';
import { hasUnion, scalarNamesIn } from '../../base/stored-type.ts';
import { countNewlines } from '../../datasets/core/bytes.ts';
import { allocate } from '../../datasets/core/memory.ts';
import { writableRows } from '../../datasets/duckdb/writable-rows.ts';
import { FuxiError, type OneOutput } from '../contract.ts';
import { jsonFormOf } from '../core/columns/json-documents.ts';
import type { DeclaredColumn } from '../core/columns/merge-columns.ts';
import { readPairs } from '../core/records/quoted-pairs.ts';
import { declareColumns, type TableShape, writeTable } from '../functions/write-table.ts';
import type { AttemptOutput } from '../runner/output/output.ts';
import { FilesOutput } from '../runner/output/output-files.ts';
import { outputPartsOf } from '../runner/output/output-several.ts';
import { runQuery } from './run-query.ts';

const TSV_OPTIONS = "format csv, header false, delimiter '\t'";
/** COPY options for plain tab-separated lines, without quoting. */
const UNQUOTED_TSV = `${TSV_OPTIONS}, quote '', escape ''`;
const FORMATS = { csv: 'format csv', json: 'format json', parquet: 'format parquet' };
const BLOCK_BYTES = 1 << 20;
const TAB = 0x09;
const HAS_NEWLINE = 'a value in the result has a newline, which a file of lines cannot hold';
const OTHER_FORMAT = 'add "format": "csv" or "json" to the destination';
const RESULT = 'result_of_the_query';

/**
 * Runs a task's query into the temporary file `path`, and copies that file to `output`. `outputs` describes the destination of each of its parts. For
 * a shuffle, `asIs` means that its records become lines of files, and `verbatim` that a command reads them, so a line keeps a tab at its end.
 * @param declared the exact columns, if the query only reads the stored result of another program
 * @returns the number of rows
 */
export async function deliverResult(
  connection: DuckDBConnection,
  sql: string,
  outputs: readonly OneOutput[],
  path: string,
  output: AttemptOutput,
  declared?: TableShape,
): Promise<number> {
  // A pivot is materialised, because `query()` does not accept one.
  const isPivot = (await connection.extractStatements(sql)).count > 1;
  let result = isPivot ? await materialise(connection, sql) : `query(${quoted(sql)})`;
  const columns = declared?.columns ?? (outputs.some(isTable) ? await declareColumns(connection, result) : undefined);
  const isSameAsTable = columns !== undefined && (declared !== undefined || columns.every(isPublishedAsStored));
  const getsTable = (to: OneOutput | undefined): boolean => to !== undefined && (isTable(to) || (isSameAsTable && isParquet(to)));
  // A query can be non-deterministic, so it runs only once, also if its result is written in several formats.
  if (!isPivot && !declared && outputs.length > 1 && !outputs.every(getsTable)) result = await materialise(connection, `from ${result}`);
  const parts = outputPartsOf(output);
  let rows = 0;
  for (const [i, part] of parts.entries())
    if (!getsTable(outputs[i])) rows = await deliverTo(connection, rowsFor(outputs[i], result, declared), outputs[i], path, part);
  const tableParts = parts.filter((_, i) => getsTable(outputs[i]));
  if (tableParts.length > 0) rows = await writeTable(connection, result, declared ?? { columns: columns! }, path);
  await Promise.all(tableParts.map((part) => deliverBytes(path, rows, part as FilesOutput)));
  return rows;
}

export const isTable = (output: OneOutput): boolean => output.kind === 'files' && output.isTable === true;
export const isParquet = (output: OneOutput): boolean => isTable(output) || (output.kind === 'files' && output.format === 'parquet');

/** Files for users have Parquet's own form of these types. */
const isPublishedAsStored = ({ type }: DeclaredColumn): boolean =>
  !hasUnion(type) &&
  !scalarNamesIn(type).some((name) => ['GEOMETRY', 'INTERVAL', 'TIME WITH TIME ZONE', 'UHUGEINT', 'VARIANT'].includes(name));

/** Errors: InvalidJob. */
function rowsFor(to: OneOutput | undefined, result: string, declared: TableShape | undefined): string {
  const replaced = (to?.kind === 'files' && to.format === 'json' ? (declared?.columns ?? []) : []).flatMap((column) => {
    const json = jsonFormOf(column);
    if (json && 'problem' in json) throw new FuxiError('InvalidJob', json.problem);
    return json ? `${json.sql} as ${quotedName(column.name)}` : [];
  });
  return replaced.length === 0 ? result : `(select * replace (${replaced.join(', ')}) from ${result})`;
}

async function materialise(connection: DuckDBConnection, sql: string): Promise<string> {
  await runQuery(connection, `create temp table ${RESULT} as ${sql}`);
  return RESULT;
}

async function deliverTo(
  connection: DuckDBConnection,
  result: string,
  to: OneOutput | undefined,
  path: string,
  part: AttemptOutput,
): Promise<number> {
  const copyOptions = to?.kind !== 'files' ? TSV_OPTIONS : to.format ? FORMATS[to.format] : UNQUOTED_TSV;
  // Without an output, rows are only counted.
  const columns = to ? '*' : 'null';
  const rowsToWrite = await writableRows(connection, result, to?.kind === 'files' ? to.format : undefined);
  const [[rows] = []] = await runQuery(connection, `copy (select ${columns} from ${rowsToWrite}) to ${quoted(path)} (${copyOptions})`);
  if (part instanceof FilesOutput)
    await deliverBytes(path, Number(rows), part, copyOptions === UNQUOTED_TSV ? await columnCountOf(connection, result) : undefined);
  else {
    const { asIs = false, verbatim = false } = to?.kind === 'shuffle' ? to : {};
    await deliverPairs(path, part, { areLines: asIs, keepsTab: verbatim && (await columnCountOf(connection, result)) > 1 });
  }
  return Number(rows);
}

async function columnCountOf(connection: DuckDBConnection, result: string): Promise<number> {
  return (await connection.runAndReadAll(`describe from ${result}`)).currentRowCount;
}

/** Copies the file unchanged. `columns` is set for tab-separated lines, to detect tabs and newlines inside values. */
export async function deliverBytes(path: string, rows: number, output: FilesOutput, columns?: number): Promise<void> {
  const file = await open(path);
  let [lines, tabs] = [0, 0];
  try {
    const block = allocate(BLOCK_BYTES);
    for (let records = rows; ; records = 0) {
      const { bytesRead } = await file.read(block);
      if (bytesRead === 0) break;
      if (columns !== undefined) lines += countNewlines(block, 0, bytesRead);
      if (columns !== undefined && columns > 1) tabs += countTabs(block, bytesRead);
      output.raw(block.subarray(0, bytesRead), records);
      if (output.full) await output.drain();
    }
    if (columns === undefined) return;
    if (lines !== rows) throw new FuxiError('InvalidJob', `${HAS_NEWLINE}; ${OTHER_FORMAT}`);
    if (columns > 1 && tabs !== rows * (columns - 1))
      throw new FuxiError('InvalidJob', `a value in the result has a tab, as there is between columns; ${OTHER_FORMAT}`);
  } finally {
    await file.close();
  }
}

function countTabs(bytes: Uint8Array, end: number): number {
  let tabs = 0;
  for (let at = bytes.indexOf(TAB); at >= 0 && at < end; at = bytes.indexOf(TAB, at + 1)) tabs++;
  return tabs;
}

/** Copies the file as key-value records. `areLines`: they end up as lines of files. `keepsTab`: append a tab to a key with an empty value. */
async function deliverPairs(
  path: string,
  output: AttemptOutput,
  { areLines, keepsTab }: { areLines: boolean; keepsTab: boolean },
): Promise<void> {
  const file = await open(path);
  try {
    let rest: Uint8Array = allocate(0);
    for (;;) {
      // Double the buffer if a record didn't fit.
      const block = allocate(Math.max(BLOCK_BYTES, 2 * rest.length));
      block.set(rest);
      const { bytesRead } = await file.read(block, rest.length);
      if (bytesRead === 0) return;
      const filled = block.subarray(0, rest.length + bytesRead);
      const done = readPairs(filled, (bytes, keyStart, keyEnd, valueStart, valueEnd) => {
        if (areLines && (countNewlines(bytes, keyStart, keyEnd) > 0 || countNewlines(bytes, valueStart, valueEnd) > 0))
          throw new FuxiError('InvalidJob', `${HAS_NEWLINE}; replace it in the query`);
        if (!keepsTab || valueEnd > valueStart) return output.record(bytes, keyStart, keyEnd, bytes, valueStart, valueEnd);
        const key = Buffer.concat([bytes.subarray(keyStart, keyEnd), Uint8Array.of(TAB)]);
        output.record(key, 0, key.length, bytes, valueStart, valueEnd);
      });
      rest = filled.subarray(done);
      if (output.full) await output.drain();
    }
  } finally {
    await file.close();
  }
}
