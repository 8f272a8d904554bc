/** Checks that a job's values fit the columns of their table, and advises a type that holds them if not. */

import type { DuckDBConnection } from '@duckdb/node-api';
import { parseType, typeSql } from '../../base/column-type.ts';
import { quotedName } from '../../base/sql-quote.ts';
import { widenType } from '../../fuxi/client.ts';
import { SqlError } from '../contract.ts';
import type { LoadPlan } from '../core/load-change.ts';
import { alterSql } from '../core/load-target.ts';
import { NOT_NULL_VIOLATION } from '../core/sql-states.ts';
import { type AssignedColumn, checkValues } from '../engine/check-values.ts';

/** @param rows a SQL relation. Errors: InvalidSql. */
export async function checkFit(
  connection: DuckDBConnection,
  rows: string,
  given: readonly AssignedColumn[],
  { table, layout }: LoadPlan,
): Promise<void> {
  const error = await misfitOf(connection, rows, given);
  if (!error) return;
  const changes = await changesToFit(connection, rows, given, layout);
  const { hint = `Convert the value in the task${changes ? `, or run: ${alterSql(table, changes)}` : '.'}` } = error.details;
  throw new SqlError('InvalidSql', `the table ${table}: ${error.reason}. ${hint}`, { cause: error });
}

/** The parts of an `alter table` after which all rows fit. Undefined if there is none. */
async function changesToFit(
  connection: DuckDBConnection,
  rows: string,
  given: readonly AssignedColumn[],
  { partitionedBy }: LoadPlan['layout'],
): Promise<string[] | undefined> {
  const changes: string[] = [];
  for (const column of given) {
    const misfit = await misfitOf(connection, rows, [column]);
    if (!misfit) continue;
    const alter = `alter ${quotedName(column.to.name)}`;
    if (misfit.details.sqlState === NOT_NULL_VIOLATION) {
      changes.push(`${alter} drop not null`);
      continue;
    }
    const type = partitionedBy.includes(column.to.id) ? undefined : await widerType(connection, rows, column);
    if (type === undefined) return undefined;
    changes.push(`${alter} type ${type}`);
  }
  return changes;
}

const misfitOf = (connection: DuckDBConnection, rows: string, given: readonly AssignedColumn[]): Promise<SqlError | undefined> =>
  checkValues(connection, rows, given).then(
    () => undefined,
    (error) => (error instanceof SqlError ? error : Promise.reject(error)),
  );

/** A type for both the stored values and the new ones. It is text only for texts, since numbers would then sort and add up wrongly. */
async function widerType(connection: DuckDBConnection, rows: string, column: AssignedColumn): Promise<string | undefined> {
  const { isRequired: _, ...to } = column.to;
  if (column.type === 'VARCHAR') return column.type;
  // DuckDB's common type of two long decimals has too few decimal places.
  const widened = widenType(parseType(to.type), parseType(column.type));
  const type = widened ? typeSql(widened) : await commonType(connection, to.type, column.type);
  if (type === undefined) return undefined;
  const misfit = await misfitOf(connection, rows, [{ ...column, to: { ...to, type } }]);
  return misfit ? undefined : type;
}

async function commonType(connection: DuckDBConnection, a: string, b: string): Promise<string | undefined> {
  const common = await connection.runAndReadAll(`select typeof(coalesce(null::${a}, null::${b}))`).catch(() => undefined);
  return common && String(common.value(0, 0));
}
