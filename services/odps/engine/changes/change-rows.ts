/**
 * `update`, `delete` and `merge`. Files are immutable, so those with matching rows get a deletion vector or are rewritten. A generated
 * query first selects the matching rows, and then `rewriteFiles` applies its result. `prepared.first` describes that query as it was at prepare time.
 */
import { hasCode } from '../../../base/errors.ts';
import { SqlError } from '../../contract.ts';
import type { RowAction } from '../../core/change.ts';
import type { TableFile } from '../../core/stored-table.ts';
import { columnsOfParameters, NUMBER_TYPE } from '../../core/values-query.ts';
import { type AssignedColumn, checkValues } from '../check-values.ts';
import type { OpenQuery } from '../open-query.ts';
import { withColumnTypes } from '../parameter-types.ts';
import { notesOf, RESULT_TABLE } from '../run-query.ts';
import { resultColumns, saveRows } from '../save-result.ts';
import { type ChangeAnswer, type ChangeContext, countRows, findWritableTable, type PreparedChange } from './context.ts';
import { ACTION, actionsOf, columnsOfAction, matchingRowsQuery, type RowChange, valueColumn } from './matching-rows.ts';
import { describeReturning, publishReturning } from './returning.ts';
import type { Rewrite } from './rewrite-file.ts';
import { rewriteFiles } from './rewrite-files.ts';

const CONFLICT_TRIES_MAX = 5;

export async function prepareRowChange(context: ChangeContext, change: RowChange): Promise<PreparedChange> {
  const table = await findWritableTable(context, change.table);
  const columns = await describeReturning(context, change);
  const prepared = await context.prepareQuery(matchingRowsQuery(context.sql, change, table), { target: change.table });
  const assigned = actionsOf(change).flatMap((action) => [
    ...columnsOfParameters(context.sql, [action.values], columnsOfAction(table, action)),
  ]);
  return {
    parameters: await withColumnTypes(context.services.database.connection, prepared.first.parameters, new Map(assigned)),
    columns,
    close: prepared.close,
    async run(values, signal) {
      for (let tries = 1; ; tries++) {
        await findWritableTable(context, change.table);
        const query = await prepared.run(values, signal);
        try {
          return await changeMatchingRows(context, change, query, signal);
        } catch (error) {
          if (!hasCode(error, 'Conflict') || tries === CONFLICT_TRIES_MAX) throw error;
          await context.services.store.hold([change.table]);
        } finally {
          await context.close(query);
        }
      }
    },
  };
}

async function changeMatchingRows(context: ChangeContext, change: RowChange, query: OpenQuery, signal: AbortSignal): Promise<ChangeAnswer> {
  const table = query.stored.find(({ name }) => name === change.table)!;
  const actions = actionsOf(change);
  const [, , , ...found] = await resultColumns(query);
  if (found.length !== actions.flatMap(({ values }) => values).length) throw new SqlError('InvalidSql', 'a column gets several values');
  const rewrites: Rewrite[] = [];
  const inserted: TableFile[] = [];
  for (const [index, action] of actions.entries()) {
    const rows = `(from ${RESULT_TABLE} where ${ACTION} = ${index})`;
    const assigned = columnsOfAction(table, action).map((to, i) => ({ ...found.find(({ name }) => name === valueColumn(index, i))!, to }));
    if (change.kind === 'merge' || change.from) refuseRegionalText(context.sql, query, action, assigned);
    if (action.kind === 'insert') inserted.push(...(await saveRows(query, rows, table, assigned)));
    if (action.kind === 'update') await checkValues(query.connection, rows, assigned, table);
    if (action.kind === 'update' || action.kind === 'delete') rewrites.push({ index, assigned });
  }
  const work = { table, rewrites, returns: 'returning' in change, comparesValues: change.kind === 'merge' && inserted.length === 0 };
  const { add, remove, rows, returned, ...written } = await rewriteFiles(context, query, work, signal);
  const changesNothing = work.comparesValues && written.changesNothing;
  add.push(...(await context.services.store.store(table.id, inserted, signal)));
  const changed = rows + countRows(inserted);
  const result = await publishReturning(context, change, returned, signal, async () => {
    if (changed > 0)
      await context.services.store.publish(table.id, { change: change.kind, add, remove, columns: table.columns, changesNothing });
  });
  return { command: change.kind.toUpperCase(), changed, notes: notesOf(query), result };
}

/** Casting the locale-formatted text `1.000` would give 1. So if a file has such a column, no computed text may go into a numeric column. */
function refuseRegionalText(sql: string, { tables }: OpenQuery, { values }: RowAction, assigned: readonly AssignedColumn[]): void {
  const text = tables.flatMap(({ columns }) => columns).find(({ alsoWritten, isNeeded }) => alsoWritten && !isNeeded);
  const isLiteral = (i: number): boolean => /^[-'$\d]/.test(sql[values[i]!.start]!);
  const misread = assigned.find(({ type, to }, i) => type === 'VARCHAR' && NUMBER_TYPE.test(to.type) && !isLiteral(i));
  if (text && misread)
    throw new SqlError('InvalidSql', `${text.name} is text with regional numbers here, which the column ${misread.to.name} could misread`, {
      details: { hint: 'Load the file into a table first, with copy … from.' },
    });
}
