/** Checks that a job's values fit the columns of their table, and advises a type that holds them if not. */

import type { DuckDBConnection } from '@duckdb/node-api';
import { quotedName } from '../../base/sql-quote.ts';
import { SqlError } from '../contract.ts';
import { alterSql } from '../core/load-target.ts';
import { NOT_NULL_VIOLATION } from '../core/sql-states.ts';
import { type AssignedColumn, checkValues } from '../engine/check-values.ts';
import type { LoadPlan } from './plan-load.ts';

/** @param rows a SQL relation. Errors: InvalidSql. */
export async function checkFit(
  connection: DuckDBConnection,
  rows: string,
  given: readonly AssignedColumn[],
  { table, layout }: LoadPlan,
): Promise<void> {
  const error = await misfitOf(connection, rows, given);
  if (!error) return;
  const changes: string[] = [];
  for (const column of given) {
    const misfit = await misfitOf(connection, rows, [column]);
    const alter = `alter ${quotedName(column.to.name)}`;
    if (misfit?.details.sqlState === NOT_NULL_VIOLATION) changes.push(`${alter} drop not null`);
    else if (misfit && !layout.partitionedBy.includes(column.to.id))
      changes.push(`${alter} type ${await widerType(connection, rows, column)}`);
  }
  const { hint = `Convert the value in the task${changes.length > 0 ? `, or run: ${alterSql(table, changes)}` : '.'}` } = error.details;
  throw new SqlError('InvalidSql', `the table ${table}: ${error.reason}. ${hint}`, { cause: error });
}

const misfitOf = (connection: DuckDBConnection, rows: string, given: readonly AssignedColumn[]): Promise<SqlError | undefined> =>
  checkValues(connection, rows, given).then(
    () => undefined,
    (error) => (error instanceof SqlError ? error : Promise.reject(error)),
  );

/** A type for both the stored values and the new ones: their common type in DuckDB if the new ones fit it, or else text. */
async function widerType(connection: DuckDBConnection, rows: string, column: AssignedColumn): Promise<string> {
  const { isRequired: _, ...to } = column.to;
  const common = await connection.runAndReadAll(`select typeof(coalesce(null::${to.type}, null::${column.type}))`).catch(() => undefined);
  const type = String(common?.getRows()[0]?.[0] ?? 'VARCHAR');
  return (await misfitOf(connection, rows, [{ ...column, to: { ...to, type } }])) ? 'VARCHAR' : type;
}
