/**
 * Chooses column types for a query. A column whose numbers are formatted inconsistently, such as 1.1 and 1.10, is text, because parsing would change
 * its values; the column records the offending value in `because`. But a query may calculate with such a column. Then the column is switched to its
 * alternative type (`also`) and marked `isNeeded`. If its numbers have a locale's format, such as 1.234,50, they are then parsed with that format
 * (`alsoWritten`). The choice depends only on the query and the plan, so all instances agree.
 */

import type { DuckDBConnection } from '@duckdb/node-api';
import { quoted, quotedName } from '../../base/sql-quote.ts';
import type { SqlView, TableColumn } from '../contract.ts';
import { explainTextColumn } from '../core/conversion-hints.ts';
import { withRegionalNumbers } from '../core/csv-columns.ts';
import { textTypeHint } from '../core/reading-hints.ts';
import { asDates, onlyFormatOf, uncomparableDates } from '../core/regional-dates.ts';
import { queryProblem } from './check-query.ts';
import { duckDbMessage } from './database.ts';
import { dateUseOf, orderOfTextDates } from './date-uses.ts';
import { hasNumbersInText } from './numbers-in-text.ts';
import { nodesOfQueries, numberUseOf, OPAQUE_PIVOT, type Use } from './regional-uses.ts';
import { explainUnsampledKey } from './unsampled-key.ts';

export interface TypedTable {
  name: string;
  columns: TableColumn[];
  /** Set for a view over the preceding tables. A view has no `columns`. */
  query?: string;
}

export interface QueryMismatch {
  problem: string;
  /** Names the column that caused the error, and suggests a fix. */
  cause?: string;
  /** Input values that may have caused the error, if no single column did. */
  reasons: string[];
}

/** Sets the column types in place, by trying the query on one-row stubs. `feedsTask`: its rows go to another task. @returns the query's error */
export async function chooseColumnTypes(
  connection: DuckDBConnection,
  sql: string,
  tables: readonly TypedTable[],
  { feedsTask }: { feedsTask: boolean },
): Promise<QueryMismatch | undefined> {
  const texts = [sql, ...tables.flatMap(({ query }) => query ?? [])];
  const words = new Set(texts.join(' ').toLowerCase().match(WORDS));
  const isNamed = ({ name }: TableColumn): boolean => (name.toLowerCase().match(WORDS) ?? []).every((word) => words.has(word));
  const columns = tables.flatMap((table) => table.columns);
  const switchable = columns.filter((column) => hasNumbersInText(column) && isNamed(column));
  const bind = async (): Promise<string | undefined> => {
    const problem = await problemOnStubs(connection, sql, tables, feedsTask);
    // A pivot's columns come from values, so the stubs show only its errors about text. The real run reports the others.
    return problem && /^[\w ]+ Error: (?!.*VARCHAR)/.test(problem) && (await isPivot(connection, sql)) ? undefined : problem;
  };
  const fits = async (): Promise<boolean> =>
    (await bind()) === undefined && (switchable.length === 0 || (await runsWithoutCastError(connection, sql)));

  const ambiguous = await switchLocaleColumns(connection, texts, columns);
  const refusal = ambiguous ? usedAsBoth(ambiguous) : await switchDateColumns(connection, texts, tables, isNamed);
  if (refusal) {
    await bind();
    return { problem: refusal, reasons: [] };
  }
  if (await fits()) return undefined;
  await switchNeededTypes(switchable, fits);
  const problem = await bind();
  if (problem === undefined) return undefined;
  const keyAdvice = await explainUnsampledKey(problem, texts.join(' '), columns, bind);
  if (keyAdvice) return { problem, cause: keyAdvice, reasons: [] };
  const suspects = columns.filter((column) => isNamed(column) && column.because && !column.also).slice(0, REASONS_MAX);
  const cause = await findCause(suspects, bind);
  const reasons = cause || !/VARCHAR/.test(problem) ? [] : suspects.map(({ name, because }) => `${name} is text because of ${because}`);
  return { problem, ...(cause ? { cause } : {}), reasons };
}

/** Creates a one-row stub of each table, and binds the views and the query to them. @returns the first error */
export async function problemOnStubs(
  connection: DuckDBConnection,
  sql: string,
  tables: readonly TypedTable[],
  feedsTask = false,
): Promise<string | undefined> {
  const sampleOf = (await isPivot(connection, sql)) ? pivotValue : sampleValue;
  for (const { name, columns, query } of tables) {
    const row = columns.map((column) => `${sampleOf(column.type)} as ${quotedName(column.name)}`).join(', ');
    try {
      await connection.run(`create or replace temp view ${quotedName(name)} as ${query ?? `select ${row}`}`);
    } catch (error) {
      if (query === undefined) throw error;
      return duckDbMessage(error);
    }
  }
  return queryProblem(connection, sql, feedsTask);
}

export const asTypedTables = (views: readonly SqlView[]): TypedTable[] => views.map((view) => ({ ...view, columns: [] }));

/** Makes columns such as `1.234,50` numeric, unless the query uses them as text. @returns a column that the query uses both ways */
async function switchLocaleColumns(
  connection: DuckDBConnection,
  texts: readonly string[],
  columns: readonly TableColumn[],
): Promise<TableColumn | undefined> {
  const localeColumns = columns.filter(({ alsoWritten, isNeeded }) => alsoWritten && !isNeeded);
  if (localeColumns.length === 0) return undefined;
  const nodes = await nodesOfQueries(connection, texts);
  const useOf = (name: string): Use => numberUseOf(nodes, name.toLowerCase());
  for (const column of localeColumns) if (useOf(column.name) === 'values') Object.assign(column, withRegionalNumbers(column));
  return localeColumns.find(({ name }) => useOf(name) === 'both');
}

/** Makes dates of the columns such as `1/14/2026` that the query compares. @returns why one of them can't be compared */
async function switchDateColumns(
  connection: DuckDBConnection,
  texts: readonly string[],
  tables: readonly TypedTable[],
  isNamed: (column: TableColumn) => boolean,
): Promise<string | undefined> {
  const columns = tables.flatMap((table) => table.columns);
  const withDates = columns.filter(({ dates, nestedDates }) => dates || nestedDates);
  if (withDates.length === 0) return undefined;
  const nodes = await nodesOfQueries(connection, texts);
  const named = withDates.find(isNamed);
  if (named && nodes.includes(OPAQUE_PIVOT)) return datesInOpaquePivot(named);
  const refusal = await orderOfTextDates(connection, nodes, tables);
  if (refusal) return refusal;
  const textFormats = columns.flatMap((column) => (column.dates?.staysText && isNamed(column) ? column.dates.formats : []));
  for (const [i, column] of columns.entries()) {
    if (!column.dates || column.dates.staysText || column.isNeeded) continue;
    const name = column.name.toLowerCase();
    const position = tables.length === 1 ? i : undefined;
    const hasTextPeer = column.dates.formats.some((format) => textFormats.includes(format));
    const use = dateUseOf(nodes, name, column.dates, { position, hasTextPeer });
    if (use === 'text') continue;
    const format = onlyFormatOf(column.dates);
    if (use === 'both' || format === undefined) return uncomparableDates(column, column.dates);
    Object.assign(column, asDates(format));
  }
  return undefined;
}

const datesInOpaquePivot = ({ name }: TableColumn): string =>
  `${name} has regional dates, and a pivot hides whether the query compares them. List the values that become columns, as in: on city in ('Paris', 'Rome')`;

const usedAsBoth = ({ name, because }: TableColumn): string =>
  `${name} has regional numbers such as ${because}, and the query uses it both as text and as numbers. ` +
  'For its numbers, leave out casts to text, functions of text and comparisons with text; an empty cell is null. ' +
  `For its text, ${textTypeHint(name)}`;

/** Switches as few columns as possible to their alternative type, such that the query works. */
async function switchNeededTypes(switchable: readonly TableColumn[], fits: () => Promise<boolean>): Promise<void> {
  const types = new Map(switchable.map((column) => [column, column.type]));
  const switchType = (column: TableColumn): void => void Object.assign(column, { type: column.also, isNeeded: true });
  const restoreType = (column: TableColumn): void => {
    column.type = types.get(column)!;
    delete column.isNeeded;
  };
  for (const column of switchable) switchType(column);
  const worksWithAll = switchable.length > 0 && (await fits());
  for (const column of switchable) {
    restoreType(column);
    if (worksWithAll && !(await fits())) switchType(column);
  }
}

/** Finds the text column that the query treats as numbers or dates. */
async function findCause(suspects: readonly TableColumn[], bind: () => Promise<string | undefined>): Promise<string | undefined> {
  for (const column of suspects)
    for (const wanted of ['DOUBLE', 'TIMESTAMP'] as const) {
      column.type = wanted;
      const problem = await bind();
      column.type = 'VARCHAR';
      await bind();
      if (problem === undefined) return explainTextColumn(column, wanted);
    }
  return undefined;
}

const WORDS = /[\p{L}\p{N}_]+/gu;
const REASONS_MAX = 10;

/** DuckDB compares a text column with the number 1.1 by casting all its values. That cast shows only at run time, so this runs the query. */
async function runsWithoutCastError(connection: DuckDBConnection, sql: string): Promise<boolean> {
  return connection.run(`from query(${quoted(sql)}) limit 1`).then(
    () => true,
    (error) => !/^Conversion Error/.test(duckDbMessage(error)),
  );
}

/** DuckDB splits a pivot without `in` into statements, of which the first finds its columns. */
const isPivot = async (connection: DuckDBConnection, sql: string): Promise<boolean> =>
  /pivot/i.test(sql) && ((await connection.extractStatements(sql).catch(() => undefined))?.count ?? 0) > 1;

/** A pivot makes no column for a null, and then does not bind its aggregates. */
const pivotValue = (type: string): string => `coalesce(try_cast('1' as ${type}), try_cast('2000-01-01 00:00:00' as ${type}))`;

/** A sample value for the stub row. */
function sampleValue(type: string): string {
  if (type === 'VARCHAR') return "'x'";
  return /^(BIGINT|HUGEINT|DOUBLE|DECIMAL)/.test(type) ? `cast(0 as ${type})` : `cast(null as ${type})`;
}
