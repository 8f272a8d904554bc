/** The forms of `alter table` that need DuckDB, to parse a type, check a default or compute new values. */

import { quotedName } from '../../../datasets/client.ts';
import { SqlError } from '../../contract.ts';
import { type Alteration, addColumn, asDeclared, changeColumn, knownColumn, retypeColumn } from '../../core/alter-columns.ts';
import type { ChangeOf, SqlSpan } from '../../core/change.ts';
import { type ColumnForm, isSameForm, withFormOf } from '../../core/column-form.ts';
import { ComposedSql } from '../../core/composed-sql.ts';
import { NOT_NULL_VIOLATION } from '../../core/sql-states.ts';
import { findColumn, type TableColumn } from '../../core/table-columns.ts';
import { splitTableName } from '../../core/table-name.ts';
import { defaultSql } from '../../core/values-query.ts';
import { storableColumns } from '../new-columns.ts';
import { resultColumns, saveResult } from '../save-result.ts';
import { checkedDefault } from './column-default.ts';
import { ALTERED, type ChangeAnswer, type ChangeContext, countRows, findWritableTable, KEYS_NOTE, withResult } from './context.ts';

/** Existing rows get the default, or null. */
export async function addTableColumn(context: ChangeContext, change: ChangeOf<'add column'>, signal: AbortSignal): Promise<ChangeAnswer> {
  const { name, type, isRequired, isKey, default: value } = change.column;
  const { id, columns, files } = await findWritableTable(context, change.table);
  if (findColumn(columns, name) && change.ifNotExists) return ALTERED;
  if (isRequired && !value && files.length > 0)
    throw new SqlError('InvalidSql', `${name} can't be not null, because the rows of the table have no value for it`, {
      details: { sqlState: NOT_NULL_VIOLATION },
    });
  const form = await storableForm(context, name, type, signal);
  const column: TableColumn = { id: 0, name, ...form, ...(isRequired && { isRequired }) };
  if (value) column.default = await checkedDefault(context, value, column, signal);
  if (value || isRequired) await rewriteTable(context, change.table, addColumn(column), [`*, ${defaultSql(column)}`], signal);
  else await context.services.store.alter(id, addColumn(column));
  return { ...ALTERED, notes: isKey ? [KEYS_NOTE] : [] };
}

export async function alterType(context: ChangeContext, change: ChangeOf<'alter type'>, signal: AbortSignal): Promise<ChangeAnswer> {
  const { table, using } = change;
  const { id, columns, partitionedBy } = await findWritableTable(context, table);
  const old = knownColumn(columns, change.column);
  const form = await storableForm(context, old.name, change.type, signal);
  if (isSameForm(form, old) && !using) {
    if (old.hadDates || old.nested) await context.services.store.alter(id, changeColumn(old.name, asDeclared));
    return ALTERED;
  }
  if (partitionedBy.includes(old.id)) throw new SqlError('InvalidSql', `the table ${table} is partitioned by ${old.name}`);
  if (old.default) await checkedDefault(context, old.default, withFormOf(old, form), signal);
  const selected = using ? ['* replace ((', using, `\n) as ${quotedName(old.name)})`] : ['*'];
  await rewriteTable(context, table, retypeColumn(old.name, form), selected, signal);
  return ALTERED;
}

export async function setDefault(
  context: ChangeContext,
  { table, column, value }: ChangeOf<'set default'>,
  signal: AbortSignal,
): Promise<ChangeAnswer> {
  const { id, columns } = await findWritableTable(context, table);
  const added = value && { default: await checkedDefault(context, value, knownColumn(columns, column), signal) };
  await context.services.store.alter(
    id,
    changeColumn(column, ({ default: _, ...rest }) => ({ ...rest, ...added })),
  );
  return ALTERED;
}

function storableForm(context: ChangeContext, name: string, type: SqlSpan, signal: AbortSignal): Promise<ColumnForm> {
  const sql = new ComposedSql(context.sql).add('select cast(null as ', type, `) as ${quotedName(name)} where false`);
  return withResult(context, sql, signal, async (query) => {
    const given = await resultColumns(query);
    const stored = await storableColumns(query, given);
    return withFormOf({}, stored[0]!);
  });
}

/** Changes the columns and rewrites all rows, as one version. @param selected computes the new columns from the old ones */
function rewriteTable(
  context: ChangeContext,
  name: string,
  alter: Alteration,
  selected: (string | SqlSpan)[],
  signal: AbortSignal,
): Promise<void> {
  const { store } = context.services;
  const rows = new ComposedSql(context.sql).add(
    'select ',
    ...selected,
    ` from ${quotedName(name)} ${quotedName(splitTableName(name).table)}`,
  );
  return context.atomically(() =>
    withResult(context, rows, signal, async (query) => {
      const { id, files } = await findWritableTable(context, name);
      await store.alter(id, alter);
      const add = await store.store(id, await saveResult(query, await findWritableTable(context, name)), signal);
      if (countRows(add) !== countRows(files)) throw new SqlError('InvalidSql', 'each row must get exactly one value');
      await store.publish(id, { change: 'alter', add, remove: files.map(({ path }) => path) });
    }),
  );
}
