import { SqlError } from '../../contract.ts';
import { addColumn } from '../../core/alter-columns.ts';
import type { ChangeOf } from '../../core/change.ts';
import { ComposedSql } from '../../core/composed-sql.ts';
import { findColumn } from '../../core/table-columns.ts';
import { storableColumns } from '../new-columns.ts';
import { resultColumns } from '../save-result.ts';
import { type ChangeContext, findWritableTable, type PreparedChange } from './context.ts';

/** Prepares `alter table … add column`; existing rows get null. DuckDB parses the type, in a query without rows. */
export async function prepareAddColumn(context: ChangeContext, change: ChangeOf<'add column'>): Promise<PreparedChange> {
  const { name, type, isRequired } = change.column;
  if (isRequired) throw new SqlError('InvalidSql', `${name} can't be not null, because the rows of the table have no value for it`);
  const { close, run } = await context.prepareQuery(new ComposedSql(context.sql).add('select cast(null as ', type, ') where false'));
  return {
    parameters: [],
    close,
    async run(values, signal) {
      const { id, columns } = await findWritableTable(context, change.table);
      if (!findColumn(columns, name) || !change.ifNotExists) {
        const query = await run(values, signal);
        const [column] = await storableColumns(query, await resultColumns(query));
        await context.services.store.alter(id, addColumn({ name, type: column!.type }));
        await context.close(query);
      }
      return { command: 'ALTER TABLE' };
    },
  };
}
