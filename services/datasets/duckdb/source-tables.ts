/**
 * A table that a task's query reads: its input or a side input. It starts as a schema only, so that the query is checked before anything is fetched.
 * `fill` then stores the rows on the local disk, where DuckDB can scan them in parallel and repeatedly.
 */
import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { quoted, quotedName } from '../../base/sql-quote.ts';
import { type CsvForm, DatasetError, type SplitsFile, type TableColumn } from '../contract.ts';
import type { InputCounts, OpenInput } from '../files/open-input.ts';
import { inUtf8 } from '../files/text-pieces.ts';
import { openParquet } from '../parquet/parquet-table.ts';
import type { QueryAnalysis } from './analyze-query.ts';
import { fillFromJson } from './json-table.ts';
import { inferFromOwnFiles } from './own-files.ts';
import { parseFormatted, refuseRounding } from './parse-values.ts';
import { storeCsv, storedName, VALUE_CELL_TAG } from './store-csv.ts';
import { storeFiles, storeLines, storePairs } from './store-input.ts';
import { normalizeMixedNumber } from './stored-files.ts';

export interface SourceTable {
  name: string;
  columns: TableColumn[];
  fill(counts: InputCounts): Promise<void>;
}

/** `plan` has the task's input ranges and, unless an older Feitian planned the job, the inferred schema. Undefined if no file has a column. */
export async function openTable(
  connection: DuckDBConnection,
  name: string,
  input: Exclude<OpenInput, { kind: 'none' }>,
  plan: SplitsFile | undefined,
  analysis: QueryAnalysis,
  directory: string,
): Promise<SourceTable | undefined> {
  const path = join(directory, 'rows');
  const textColumn = (column: string): TableColumn => ({ name: column, type: 'VARCHAR' });
  const createView = (query: string) => connection.run(`create or replace temp view ${quotedName(name)} as ${query}`);
  if (input.kind === 'shuffle')
    return {
      name,
      columns: ['key', 'value'].map(textColumn),
      fill: async (counts) => {
        await storePairs(input.cursor, path, counts);
        await createView(`from read_parquet(${quoted(path)})`);
      },
    };
  const { pieces } = input;
  const format = input.format.kind;
  if (format === 'lines')
    return {
      name,
      columns: [textColumn('line')],
      fill: async (counts) => {
        await storeLines(inUtf8(pieces), path, counts);
        await createView(`select unnest(string_split(lines, chr(10))) as line from read_parquet(${quoted(path)})`);
      },
    };
  if (format === 'parquet') return openParquet(connection, name, pieces, directory, plan?.table?.columns ?? [], plan?.hasAllColumns);
  if (format !== 'csv' && format !== 'json') throw new DatasetError('InvalidJob', `SQL does not read the format ${format}`);
  const planned = plan?.table;
  const { reading, rows, files } = planned
    ? { reading: { ...planned, columns: planned.columns.map((column) => ({ ...column })) }, rows: pieces, files: plan.files }
    : await inferFromOwnFiles(pieces, format, analysis.columns, directory);
  if (reading.columns.length === 0) {
    if (plan?.instances.length !== 1) return undefined;
    // Empty input, such as a day without data: use an empty table with the columns that the query references.
    reading.columns = [...analysis.columns, 'column0'].map((column) => ({ name: column, type: 'VARCHAR', also: 'DOUBLE' }));
  }
  const fileIndexes = new Map(files.map((file, i) => [file, i]));
  const formOf = (file: string): CsvForm | undefined =>
    reading.forms?.[(fileIndexes.has(file) ? reading.formOf?.[fileIndexes.get(file)!] : reading.formOfMember?.[file]) ?? 0];
  const fill = async (counts: InputCounts): Promise<void> => {
    if (format === 'csv') {
      await storeCsv(rows, reading.columns, formOf, path, counts, name);
      const hasSheets = reading.forms?.some(({ typed }) => typed) === true;
      const columns = reading.columns.map((column, i) => `${storedValue(column, i, hasSheets)} as ${quotedName(column.name)}`);
      await createView(`select ${columns.join(', ')} from read_parquet(${quoted(path)})`);
    } else await fillFromJson(connection, name, reading, await storeFiles(rows, format, directory, counts), analysis);
  };
  return { name, columns: reading.columns, fill };
}

/** SQL that parses a stored CSV column into its type, using its locale format (`written`) if it has one. An empty cell is null. */
function storedValue(column: TableColumn, index: number, hasSheets: boolean): string {
  const text = `nullif(${storedName(index)}, '')`;
  const cast = (value: string): string => `cast(${value} as ${column.type})`;
  const plain = (value: string): string => cast(normalizeMixedNumber(refuseRounding(value, column), column));
  if (!column.written) return plain(text);
  const parsed = cast(parseFormatted(text, column, column.written));
  return hasSheets
    ? `case when starts_with(${text}, chr(${VALUE_CELL_TAG})) then ${plain(`substr(${text}, 2)`)} else ${parsed} end`
    : parsed;
}
