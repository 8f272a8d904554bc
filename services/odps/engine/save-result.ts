import { quoted, quotedName } from '../../datasets/client.ts';
import { SqlError } from '../contract.ts';
import { NOT_NULL_VIOLATION } from '../core/sql-states.ts';
import type { StoredTable, TableFile } from '../core/stored-table.ts';
import type { TableColumn } from '../core/table-columns.ts';
import { defaultSql } from '../core/values-query.ts';
import { type AssignedColumn, checkValues } from './check-values.ts';
import type { OpenQuery } from './open-query.ts';
import { RESULT_TABLE } from './run-query.ts';
import { writeFiles } from './write-files.ts';

/** A table that is being created has no `files`. */
type TargetTable = Pick<StoredTable, 'name' | 'columns' | 'partitionedBy'> & Partial<Pick<StoredTable, 'files'>>;

/**
 * Writes a query's result to local Parquet files, which the caller adds to a table. Errors: InvalidSql if a value does not fit.
 * @param targets the table column that each result column goes to
 * @param constants values for all rows, by column id, from a `partition (…)` clause
 */
export async function saveResult(
  query: OpenQuery,
  table: TargetTable,
  targets: readonly TableColumn[] = table.columns,
  constants: ReadonlyMap<number, string | null> = new Map(),
): Promise<TableFile[]> {
  const found = await resultColumns(query);
  return saveRows(
    query,
    RESULT_TABLE,
    table,
    targets.map((to, i) => ({ ...found[i]!, to })),
    constants,
  );
}

/** Like `saveResult`, for any SQL relation. Columns without a value get their default. */
export async function saveRows(
  { connection, directory }: Pick<OpenQuery, 'connection' | 'directory'>,
  rows: string,
  table: TargetTable,
  assigned: readonly AssignedColumn[],
  constants: ReadonlyMap<number, string | null> = new Map(),
): Promise<TableFile[]> {
  await checkValues(connection, rows, assigned, table);
  const selected = table.columns.map((column) => {
    const [given, value] = [assigned.find(({ to }) => to === column), constants.get(column.id)];
    if (given) return quotedName(given.name);
    if (value === undefined && column.default) return defaultSql(column);
    if (value == null && column.isRequired)
      throw new SqlError('InvalidSql', `the column ${column.name} needs a value`, { details: { sqlState: NOT_NULL_VIOLATION } });
    return value == null ? 'null' : `cast(${quoted(value)} as ${column.type})`;
  });
  return writeFiles(connection, `select ${selected.join(', ')} from ${rows}`, table, directory);
}

/** The columns of RESULT_TABLE. Their names are unique, even if the query has duplicates. */
export async function resultColumns({ connection }: Pick<OpenQuery, 'connection'>): Promise<{ name: string; type: string }[]> {
  const answer = await connection.runAndReadAll(`select column_name, column_type from (describe from ${RESULT_TABLE})`);
  return answer.getRows().map(([name, type]) => ({ name: String(name), type: String(type) }));
}
