/**
 * Copies the OTS tables of a query to the local disk, in a single call so that they come from one snapshot. Only a table's items reveal its columns,
 * so, unlike files, the tables are read before the query is checked. OTS first streams a summary of all tables, then their items as JSON lines, in
 * messages whose `place` is the table's index. Users get notes only on the columns that the query reads: all for `select *` (`isStar`).
 */
import { appendFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { StringDecoder } from 'node:string_decoder';
import type { DuckDBConnection } from '@duckdb/node-api';
import { type QueryAnalysis, quoted, quotedName } from '../../datasets/client.ts';
import type { QueryLimit } from '../../fuxi/client.ts';
import type { OtsTableSummary } from '../../ots/rows-contract.ts';
import { SqlError } from '../contract.ts';
import { limitProblem } from '../engine/fill-tables.ts';
import type { QueryTable } from '../engine/open-source.ts';
import { inMiB, tooLarge } from '../engine/too-large.ts';
import { Attributes, EXPORT_HINT } from './attributes.ts';
import { columnsOf, fieldTypes } from './columns.ts';
import { type OtsRows, type OtsSource, rethrowOtsError } from './find-tables.ts';

/** The items' size as JSON may be this many times `bytesMax`, the limit on their size in OTS. Typical items stay far below that. */
const STORED_FACTOR = 4;

interface ReadOptions {
  connection: DuckDBConnection;
  analysis: QueryAnalysis;
  directory: string;
  bytesMax: number;
  limit: QueryLimit | undefined;
  signal: AbortSignal;
}

interface LocalCopy extends OtsTableSummary {
  path: string;
  attributes: Attributes;
  /** The longest line, for DuckDB's `maximum_object_size`. */
  lineBytesMax: number;
}

/** Errors: TooLarge, QuotaExceeded, UnknownTable, SourceUnavailable. */
export async function readOtsTables(ots: OtsRows, sources: readonly OtsSource[], options: ReadOptions): Promise<QueryTable[]> {
  const copies = await copyItems(ots, sources, options).catch(rethrowOtsError);
  return copies.map((copy, i) => tableOf(sources[i]!.name, copy, options));
}

async function copyItems(ots: OtsRows, sources: readonly OtsSource[], options: ReadOptions): Promise<LocalCopy[]> {
  const { bytesMax, signal } = options;
  const call = ots.read({ names: sources.map(({ table }) => table) }, { signal });
  const decoder = new StringDecoder();
  let copies: LocalCopy[] = [];
  let [partialLine, storedBytes] = ['', 0];
  for await (const { body, attachment } of call) {
    if ('tables' in body) {
      copies = await beginCopies(body.tables, options);
      continue;
    }
    const copy = copies[body.place]!;
    const items = (partialLine + decoder.write(attachment)).split('\n');
    partialLine = items.pop()!;
    const lines = items.map((item) => copy.attributes.lineOf(JSON.parse(item)));
    const sizes = lines.map((line) => Buffer.byteLength(line));
    copy.lineBytesMax = Math.max(copy.lineBytesMax, ...sizes);
    storedBytes += sizes.reduce((sum, size) => sum + size, 0);
    if (storedBytes > STORED_FACTOR * bytesMax) throw tooMuch(`ots.${copy.name} has more than ${inMiB(storedBytes)} as text`, bytesMax);
    await appendFile(copy.path, lines.join(''));
  }
  await call.reply;
  return copies;
}

async function beginCopies(tables: readonly OtsTableSummary[], { directory, bytesMax, limit }: ReadOptions): Promise<LocalCopy[]> {
  const bytes = tables.reduce((sum, table) => sum + table.bytes, 0);
  if (bytes > bytesMax)
    throw tooMuch(`the items of ${tables.map(({ name }) => `ots.${name}`).join(' and ')} have ${inMiB(bytes)}`, bytesMax);
  const problem = limitProblem(bytes, limit);
  if (problem) throw new SqlError(problem.code, problem.reason, { details: { hint: 'A table of OTS is always read whole.' } });
  return Promise.all(
    tables.map(async (table, i) => {
      const path = join(directory, `ots-${i}.json`);
      await writeFile(path, '');
      return { ...table, path, attributes: new Attributes(table), lineBytesMax: 1 };
    }),
  );
}

const tooMuch = (what: string, bytesMax: number): SqlError =>
  new SqlError('TooLarge', tooLarge(what, bytesMax).reason, { details: { hint: EXPORT_HINT } });

function tableOf(name: string, copy: LocalCopy, { connection, analysis }: ReadOptions): QueryTable {
  const attributes = copy.attributes.all;
  const all = columnsOf(attributes);
  const used = all.filter(
    (column) => analysis.isStar || [column.name, column.attribute].some((each) => analysis.columns.has(each.toLowerCase())),
  );
  const columns = all.map(({ name, type }) => ({ name, type }));
  const readOptions = `format = 'newline_delimited', records = true, hive_partitioning = false, maximum_object_size = ${copy.lineBytesMax + 2 ** 20}`;
  const lines = `read_json(${quoted(copy.path)}, ${readOptions}, columns = ${fieldTypes(attributes)})`;
  // Column names are applied outside the subquery, so that none can shadow a stored field.
  const rows = `(select ${all.map(({ value }) => value).join(', ')} from ${lines}) as items(${all.map(({ name }) => quotedName(name)).join(', ')})`;
  return {
    name,
    columns,
    otsItems: copy.items,
    notes: used.flatMap(({ notes }) => notes.map((note) => `ots.${copy.name}: ${note}`)),
    fill: async () => void (await connection.run(`create or replace temp view ${quotedName(name)} as from ${rows}`)),
    source: {
      format: 'json',
      files: [],
      versions: [],
      isFixed: false,
      sizes: [copy.bytes],
      reading: { columns },
      isStar: analysis.isStar,
      skipped: new Set(),
    },
  };
}
