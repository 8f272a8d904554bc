/**
 * `update` and `delete`, by copy-on-write: files are immutable, so those with matching rows are rewritten and the others stay. A generated query
 * first selects the matching rows, and then `rewriteFiles` applies its result. `prepared.first` describes that query as it was at prepare time.
 */
import { hasCode } from '../../../base/errors.ts';
import { quotedName } from '../../../datasets/client.ts';
import { SqlError } from '../../contract.ts';
import type { ChangeOf, SqlSpan } from '../../core/change.ts';
import { ComposedSql } from '../../core/composed-sql.ts';
import type { TableColumn } from '../../core/table-columns.ts';
import { splitTableName } from '../../core/table-name.ts';
import { namedColumn, refuseDuplicates } from '../../core/target-columns.ts';
import { assignedValue, columnsOfParameters } from '../../core/values-query.ts';
import type { StoredTable } from '../../store/stored-table.ts';
import { type AssignedColumn, checkValues } from '../check-values.ts';
import type { OpenQuery } from '../open-query.ts';
import { withColumnTypes } from '../parameter-types.ts';
import { notesOf, RESULT_TABLE } from '../run-query.ts';
import { resultColumns } from '../save-result.ts';
import { FILE_COLUMN, ROW_COLUMN, TARGET_TABLE } from '../target.ts';
import { type ChangeAnswer, type ChangeContext, findWritableTable, type PreparedChange } from './context.ts';
import { rewriteFiles } from './rewrite-files.ts';

type RowChange = ChangeOf<'update' | 'delete'>;

const CONFLICT_TRIES_MAX = 5;

export async function prepareRowChange(context: ChangeContext, change: RowChange): Promise<PreparedChange> {
  const table = await findWritableTable(context, change.table);
  const prepared = await context.prepareQuery(matchingRowsQuery(context.sql, change, table), { target: change.table });
  if (prepared.first.columns.length !== 2 + assignmentsOf(change).length) {
    prepared.close();
    throw new SqlError('InvalidSql', 'a column gets several values');
  }
  const assigned = columnsOfParameters(context.sql, [assignmentsOf(change).map(({ value }) => value)], changedColumns(table, change));
  return {
    parameters: await withColumnTypes(context.services.database.connection, prepared.first.parameters, assigned),
    close: prepared.close,
    async run(values, signal) {
      for (let tries = 1; ; tries++) {
        await findWritableTable(context, change.table);
        const query = await prepared.run(values, signal);
        try {
          return await changeMatchingRows(context, change, query, signal);
        } catch (error) {
          if (!hasCode(error, 'Conflict') || tries === CONFLICT_TRIES_MAX) throw error;
        } finally {
          await context.close(query);
        }
      }
    },
  };
}

const assignmentsOf = (change: RowChange): { column: string; value: SqlSpan }[] => (change.kind === 'update' ? change.set : []);

function changedColumns(table: StoredTable, change: RowChange): TableColumn[] {
  const changed = assignmentsOf(change).map(({ column }) => namedColumn(table, column));
  refuseDuplicates(changed);
  return changed;
}

/** Builds a query for the file index, row number and new values of each matching row. */
function matchingRowsQuery(sql: string, change: RowChange, table: StoredTable): ComposedSql {
  const query = new ComposedSql(sql).add(`select ${quotedName(FILE_COLUMN)}, ${quotedName(ROW_COLUMN)}`);
  const columns = changedColumns(table, change);
  for (const [i, { value }] of assignmentsOf(change).entries()) query.add(', ', ...assignedValue(sql, value, columns[i]!));
  query.add(` from ${quotedName(TARGET_TABLE)} as ${quotedName(change.alias ?? splitTableName(change.table).table)}`);
  return change.where ? query.add(' where (', change.where, '\n)') : query;
}

async function changeMatchingRows(context: ChangeContext, change: RowChange, query: OpenQuery, signal: AbortSignal): Promise<ChangeAnswer> {
  const table = query.stored.find(({ name }) => name === change.table)!;
  const [, , ...found] = await resultColumns(query);
  const given: AssignedColumn[] = changedColumns(table, change).map((to, i) => ({ ...found[i]!, to }));
  await checkValues(query.connection, RESULT_TABLE, given);
  const { add, remove, rows } = await rewriteFiles(context.services, query, table, given, signal);
  if (remove.length > 0) await context.services.store.publish(table.id, { change: change.kind, add, remove });
  return { command: change.kind.toUpperCase(), changed: rows, notes: notesOf(query) };
}
