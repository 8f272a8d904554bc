/** Runs `insert … values` in a transaction without DuckDB and Postgres, where its values are plain (core/plain-values.ts). */

import type { DuckDBValue } from '@duckdb/node-api';
import { ignoreCodes } from '../../../base/errors.ts';
import type { Change, ChangeOf } from '../../core/change.ts';
import { plainRow, type ValuesInsert } from '../../core/plain-values.ts';
import { readChange } from '../../core/read-change.ts';
import type { StoredTable } from '../../core/stored-table.ts';
import type { TableColumn } from '../../core/table-columns.ts';
import { targetColumns } from '../../core/target-columns.ts';
import { noRows, type PreparedSql, type PrepareOptions, type SqlUser } from '../../session-contract.ts';
import type { TableStore } from '../../store/table-store.ts';
import type { InsertBuffer, InsertTarget } from '../insert-buffer.ts';
import { type ChangeContext, findWritableTable } from './context.ts';

/** What such a statement needs of its session. */
export interface ValuesContext {
  /** Undefined outside a transaction. */
  buffer(): InsertBuffer | undefined;
  user: SqlUser;
  /** Prepares the statement in DuckDB. */
  prepare(signal: AbortSignal | undefined): Promise<PreparedSql>;
  /** Looks up the statement's table, and checks the rights. */
  findTarget(signal: AbortSignal): Promise<InsertTarget>;
  /** Checks and records one run, and makes room in the buffer. */
  admit(change: Change, signal: AbortSignal): Promise<void>;
}

/** A driver that prepares each statement anew sends few different ones. */
const STATEMENTS_MAX = 1_000;

export async function prepareValuesInsert(
  context: ValuesContext,
  sql: string,
  insert: ValuesInsert,
  signal: AbortSignal | undefined,
  { runsAtOnce }: PrepareOptions,
): Promise<PreparedSql> {
  const keyOf = (text: string): string => JSON.stringify([context.user.searchPath?.(), text]);
  let prepared: PreparedSql | undefined;
  const known = context.buffer()?.parameters;
  let parameters = known && insert.rows && (runsAtOnce && !insert.hasParameters ? [] : known.get(keyOf(sql)));
  if (!parameters) {
    prepared = await context.prepare(signal);
    parameters = prepared.parameters;
    if (known && known.size < STATEMENTS_MAX && insert.hasParameters) known.set(keyOf(sql), parameters);
  }

  async function addPlainRows(values: readonly DuckDBValue[], signal: AbortSignal): Promise<number | undefined> {
    const [buffer, key] = [context.buffer(), keyOf(insert.head)];
    if (!buffer || !insert.rows) return undefined;
    // DuckDB's path reports a mistake with its position.
    const target =
      buffer.targets.get(key) ?? (await context.findTarget(signal).catch(ignoreCodes('InvalidSql', 'UnknownTable', 'PermissionDenied')));
    if (!target) return undefined;
    buffer.targets.set(key, target);
    const needsValue = (column: TableColumn): boolean => !!(column.default || column.isRequired) && !target.columns.includes(column);
    const texts = values.map(asText);
    const rows = insert.rows.map((row) => plainRow(row, target.columns, texts));
    if (target.table.columns.some(needsValue) || !rows.every((row) => row !== undefined)) return undefined;
    await context.admit(target.change, signal);
    buffer.addRows(target, rows);
    return rows.length;
  }

  return {
    parameters,
    columns: [],
    async run(values, signal) {
      const changed = await addPlainRows(values, signal);
      if (changed !== undefined) return { command: 'INSERT', changed, columns: [], rows: noRows() };
      prepared ??= await context.prepare(signal);
      return prepared.run(values, signal);
    },
    close: () => prepared?.close(),
  };
}

function asText(value: DuckDBValue): { text?: string | null; isString?: boolean } {
  if (value === null || typeof value === 'string') return { text: value, isString: true };
  const hasText = typeof value === 'object' ? 'scale' in value : !Object.is(value, -0);
  return hasText ? { text: String(value) } : {};
}

/** @param sql with qualified names. Errors: InvalidSql, PermissionDenied, UnknownTable. */
export async function findInsertTarget(context: Pick<ChangeContext, 'services' | 'user'>, sql: string): Promise<InsertTarget> {
  const change = readChange(sql) as ChangeOf<'insert'>;
  const table = await findWritableTable(context, change.table);
  const columns = targetColumns(
    table,
    change,
    change.rows![0]!.map(() => ''),
  );
  await announceInsert(context.services.store, table);
  return { table, change, columns };
}

/** The transaction notes the table's columns now, so that its commit fails if one of them is dropped before the rows are stored. */
export const announceInsert = (store: TableStore, { id }: StoredTable): Promise<void> =>
  store.publish(id, { change: 'insert', add: [], remove: [] });
