/**
 * The query that finds the rows of an `update`, `delete` or `merge`. Each row of its result has the index of an action, the file index and row number
 * of the table's row (null for an insert), and the action's values. Each action has its own columns, so that DuckDB never unifies their types.
 */
import { quotedName } from '../../../datasets/client.ts';
import type { ChangeOf, RowAction } from '../../core/change.ts';
import { ComposedSql } from '../../core/composed-sql.ts';
import type { StoredTable } from '../../core/stored-table.ts';
import type { TableColumn } from '../../core/table-columns.ts';
import { splitTableName } from '../../core/table-name.ts';
import { targetColumns } from '../../core/target-columns.ts';
import { assignedValue } from '../../core/values-query.ts';
import { FILE_COLUMN, ROW_COLUMN, TARGET_TABLE } from '../target.ts';

export type RowChange = ChangeOf<'update' | 'delete' | 'merge'>;

export const ACTION = quotedName('/action');
const [FILE, ROW] = [quotedName(FILE_COLUMN), quotedName(ROW_COLUMN)];
const SOURCE = quotedName('source of the merge');

export const valueColumn = (action: number, position: number): string => `/${action}/${position}`;

export function actionsOf(change: RowChange): RowAction[] {
  if (change.kind === 'merge') return change.actions;
  const set = change.kind === 'update' ? change.set : [];
  return [{ kind: change.kind, isMatched: true, columns: set.map(({ column }) => column), values: set.map(({ value }) => value) }];
}

/** The column that each value of an action goes to. Errors: InvalidSql. */
export const columnsOfAction = (table: StoredTable, action: RowAction): TableColumn[] =>
  targetColumns(
    table,
    { ...action, isByName: false },
    action.values.map(() => ''),
  );

/** The changed table in a `from` clause, under the name that the statement has for it. */
export const aliasedTarget = ({ table, alias }: { table: string; alias?: string }): string =>
  `${quotedName(TARGET_TABLE)} as ${quotedName(alias ?? splitTableName(table).table)}`;

export function matchingRowsQuery(sql: string, change: RowChange, table: StoredTable): ComposedSql {
  const query = new ComposedSql(sql);
  const actions = actionsOf(change);
  const addColumns = (index: number): ComposedSql => {
    const action = actions[index]!;
    query.add(`${index} as ${ACTION}, `, action.isMatched ? `${FILE}, ${ROW}` : `null::bigint as ${FILE}, null::bigint as ${ROW}`);
    for (const [i, column] of columnsOfAction(table, action).entries())
      query.add(', ', ...assignedValue(sql, action.values[i]!, column), ` as ${quotedName(valueColumn(index, i))}`);
    return query;
  };
  if (change.kind !== 'merge') {
    // A row may match several rows of other tables, as long as they give it the same values.
    query.add(change.from ? 'select distinct ' : 'select ');
    addColumns(0).add(` from ${aliasedTarget(change)}`, ...(change.from ? [', ', change.from] : []));
    return change.where ? query.add(' where (', change.where, '\n)') : query;
  }
  // The source is evaluated once, so that all actions see the same rows.
  query.add(`with ${SOURCE} as materialized (from `, change.source, '\n) ');
  const matches = [`${aliasedTarget(change)} where (`, change.on, '\n)'];
  for (const [index, { isMatched, condition = 'true' }] of actions.entries()) {
    query.add(index === 0 ? 'select ' : ' union all by name select ');
    addColumns(index).add(` from ${SOURCE} as ${quotedName(change.sourceName)}`);
    query.add(...(isMatched ? [', ', ...matches] : [' where not exists (select 1 from ', ...matches, ')']), ' and (', condition, '\n)');
    for (const earlier of actions.slice(0, index))
      if (earlier.isMatched === isMatched) query.add(' and (', earlier.condition ?? 'true', '\n) is not true');
  }
  return query;
}
