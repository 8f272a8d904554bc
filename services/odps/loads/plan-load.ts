/** Validates the destination of a load (a job's write to a SQL table), and determines the table's layout and the partition to replace. */
import type { DuckDBConnection } from '@duckdb/node-api';
import type { Queryable } from '../../base/database.ts';
import { quoted } from '../../datasets/client.ts';
import type { TableColumn } from '../../datasets/contract.ts';
import type { TableDestination } from '../../fuxi/tables-contract.ts';
import { SqlError } from '../contract.ts';
import {
  checkColumns,
  checkNewTableName,
  checkPartition,
  checkPartitionNames,
  newLayout,
  partitionColumns,
  partitionValue,
  type TableLayout,
} from '../core/load-target.ts';
import { jobTableName, splitTableName } from '../core/table-name.ts';
import { checkValues } from '../engine/check-values.ts';
import { storableColumns } from '../engine/new-columns.ts';
import { readDefinition } from '../store/read-tables.ts';
import { listSchemas } from '../store/schema-store.ts';
import type { StagedLoad } from './manifest.ts';

/** A DuckDB, and the local directory that it may use. */
export interface Workspace {
  connection: DuckDBConnection;
  directory: string;
}

export type LoadPlan = Pick<StagedLoad, 'table' | 'layout' | 'partition'>;

/** The layout of the destination; undefined if a load would create the table. Errors: InvalidSql if no load can go there. */
export async function findLayout(db: Queryable, { table, partition = {} }: TableDestination): Promise<TableLayout | undefined> {
  const name = jobTableName(table);
  checkPartitionNames(partition);
  const found = await readDefinition(db, name);
  if (found && found.query !== null) throw new SqlError('InvalidSql', `${name} is a view; load a table instead`);
  if (found) return { columns: found.columns, partitionedBy: found.partitionedBy };
  checkNewTableName(name);
  const { schema } = splitTableName(name);
  if (!(await listSchemas(db)).some((each) => each.name === schema))
    throw new SqlError('InvalidSql', `there is no schema ${schema}; run: create schema ${schema}`);
  return undefined;
}

/** Checks all that needs no rows. `columns` is empty if they are unknown, and `existing` is absent for a new table. Errors: InvalidSql. */
export async function planLoad(
  workspace: Workspace,
  { table: written, partition = {} }: TableDestination,
  columns: readonly TableColumn[],
  existing: TableLayout | undefined,
): Promise<LoadPlan> {
  const table = jobTableName(written);
  const layout = existing ?? newLayout(table, partition, columns);
  if (!existing) layout.columns = await storableColumns(workspace, layout.columns);
  checkPartition(table, layout, partition);
  if (columns.length > 0) checkColumns(table, layout, partition, columns);
  const values: string[] = [];
  for (const to of Object.keys(partition).length > 0 ? partitionColumns(layout) : []) {
    const given = `(select ${quoted(partitionValue(partition, to.name)!)} as given)`;
    await checkValues(workspace.connection, given, [{ name: 'given', type: 'VARCHAR', to }]).catch((error) => {
      throw error instanceof SqlError ? new SqlError('InvalidSql', `"partition" of the table ${table}: ${error.reason}`) : error;
    });
    const answer = await workspace.connection.runAndReadAll(`select cast(cast(given as ${to.type}) as varchar) from ${given}`);
    values.push(String(answer.getRows()[0]![0]));
  }
  return { table, layout, partition: values };
}
