/** Validates the destination of a load (a job's write to a SQL table), and determines the table's layout and the partition to replace. */

import type { DuckDBConnection } from '@duckdb/node-api';
import { sql } from 'drizzle-orm';
import { combinedSelect } from '../../base/combined.ts';
import type { Queryable } from '../../base/database.ts';
import { isAppend, isMerge } from '../../base/output-mode.ts';
import { quoted } from '../../datasets/client.ts';
import type { TableColumn } from '../../datasets/contract.ts';
import { replacesAll, type TableDestination, type TableRows } from '../../fuxi/tables-contract.ts';
import { SqlError } from '../contract.ts';
import { addColumn } from '../core/alter-columns.ts';
import { withLoadedLabels } from '../core/enum-labels.ts';
import type { LoadPlan } from '../core/load-change.ts';
import {
  checkColumns,
  checkKeyTypes,
  checkNewTableName,
  checkNoColumnIsMissing,
  checkPartition,
  checkPartitionNames,
  isSameLayout,
  newLayout,
  partitionColumns,
  partitionValue,
  type TableLayout,
} from '../core/load-target.ts';
import { type ColumnContent, type ExistingLayout, isUnfilled, provisionalIds, settleLayout } from '../core/provisional-columns.ts';
import type { TableFile } from '../core/stored-table.ts';
import { findColumn } from '../core/table-columns.ts';
import { jobTableName, splitTableName } from '../core/table-name.ts';
import { checkValues } from '../engine/check-values.ts';
import { storableColumns } from '../engine/new-columns.ts';
import { readDefinition } from '../store/read-tables.ts';
import { hasSchema } from '../store/schema-store.ts';
import { isMadeByJob, readPrograms } from '../store/table-programs.ts';
import { refuseOtherSpelling } from '../store/text-dates.ts';
import { followColumns, followsLoad, showsColumns } from './follow-program.ts';

/** Files with zeros are rewritten when their column gets its type, so only in a small load do zeros leave it open. */
const ZEROS_BYTES_MAX = 64 << 10;

/** A DuckDB, and the local directory that it may use. */
export interface Workspace {
  connection: DuckDBConnection;
  directory: string;
}

const firstFileOf = combinedSelect<{ name: string }, Pick<TableFile, 'ranges'>>(
  'name text',
  sql`select ranges from odps.table_files where "table" = given.name limit 1`,
);

/** The layout of the destination; undefined if a load would create the table. Errors: InvalidSql if no load can go there. */
export async function findLayout(db: Queryable, destination: TableDestination): Promise<ExistingLayout | undefined> {
  const { table, partition = {}, createsSchema } = destination;
  const name = jobTableName(table);
  checkPartitionNames(partition);
  const found = await readDefinition(db, name);
  if (found && found.query !== null) throw new SqlError('InvalidSql', `${name} is a view; load a table instead`);
  if (found) {
    const { columns, partitionedBy, pastColumns } = found;
    const files = await firstFileOf(db, { name });
    const past = pastColumns.flatMap((each) => each.columns);
    return {
      columns,
      partitionedBy,
      past,
      firstFiles: files,
      provisional: provisionalIds(found),
      isUnfilled: isUnfilled({ ...found, files }),
      programs: await readPrograms(db, name),
      followsLabels: columns.some(({ type }) => type.includes('ENUM(')) && (await isMadeByJob(db, name)),
    };
  }
  checkNewTableName(name);
  const { schema } = splitTableName(name);
  if (!createsSchema && !(await hasSchema(db, schema)))
    throw new SqlError('InvalidSql', `there is no schema ${schema}; run: create schema ${schema}`);
  return undefined;
}

/** Checks all that needs no rows. `columns` is empty if they are unknown, and `existing` is absent for a new table. Errors: InvalidSql. */
async function planLoad(
  workspace: Workspace,
  destination: TableDestination,
  rows: TableRows,
  existing: ExistingLayout | undefined,
): Promise<LoadPlan> {
  const { table: written, partition = {}, batch, supersedes, clearedAtMs, addsColumns, needsAllColumns } = destination;
  const table = jobTableName(written);
  const { columns, isEmpty, files, program } = rows;
  const hasRows = columns.length > 0 && !isEmpty;
  const isSmall = files.reduce((sum, { size }) => sum + size, 0) <= ZEROS_BYTES_MAX;
  const contentOf = (name: string): ColumnContent => {
    if (hasRows && partitionValue(partition, name) !== undefined) return 'values';
    const column = hasRows ? findColumn(columns, name) : undefined;
    return !column || column.hasOnlyNulls ? 'nulls' : column.hasOnlyZeros && isSmall ? 'zeros' : 'values';
  };
  const layoutOf = async (given: readonly TableColumn[]): Promise<TableLayout> => {
    const wanted = newLayout(partition, given);
    return { ...wanted, columns: await storableColumns(workspace, wanted.columns) };
  };

  let layout = existing ? { columns: existing.columns, partitionedBy: existing.partitionedBy } : await layoutOf(columns);
  checkPartition(table, layout, partition);
  if (existing && hasRows) {
    checkColumns(
      table,
      existing,
      partition,
      existing.isUnfilled || addsColumns ? columns.filter(({ name }) => findColumn(existing.columns, name)) : columns,
    );
    if (existing.provisional.length > 0) layout = settleLayout(existing, await layoutOf(columns), contentOf);
    if (existing.followsLabels) layout.columns = withLoadedLabels(layout.columns, columns);
    for (const to of replacesAll(destination) ? [] : layout.columns)
      refuseOtherSpelling(table, to, findColumn(columns, to.name)?.type ?? '', existing.firstFiles ?? []);
    if (isMerge(destination)) checkKeyTypes(table, layout, destination.key, columns);
    if (needsAllColumns) checkNoColumnIsMissing(table, layout, partition, columns);
    const added = addsColumns ? columns.filter(({ name }) => !findColumn(layout.columns, name)) : [];
    for (const column of added.length > 0 ? (await layoutOf(added)).columns.slice(0, added.length) : [])
      layout.columns = addColumn(column)(layout.columns, [...existing.past, ...existing.columns]);
  }
  const values: string[] = [];
  for (const to of Object.keys(partition).length > 0 ? partitionColumns(layout) : []) {
    const given = `(select ${quoted(partitionValue(partition, to.name)!)} as given)`;
    await checkValues(workspace.connection, given, [{ name: 'given', type: 'VARCHAR', to }]).catch((error) => {
      throw error instanceof SqlError ? new SqlError('InvalidSql', `"partition" of the table ${table}: ${error.reason}`) : error;
    });
    const answer = await workspace.connection.runAndReadAll(`select cast(cast(given as ${to.type}) as varchar) from ${given}`);
    values.push(String(answer.getRows()[0]![0]));
  }
  // With rows, the value of a partition column is in the catalogue, even if it is null.
  const withoutValues = layout.columns
    .filter(({ id, name }) => contentOf(name) !== 'values' && !(hasRows && layout.partitionedBy.includes(id)))
    .map(({ id }) => id);
  return {
    table,
    layout,
    withoutValues,
    partition: values,
    ...(showsColumns(rows) && { program }),
    ...(isMerge(destination) && { key: destination.key }),
    ...(isAppend(destination) && { append: true, batch, supersedes, clearedAtMs }),
  };
}

/** Turns the plan for a new table into one that gives its columns to the existing table. */
function asFollowing(plan: LoadPlan, existing: ExistingLayout): LoadPlan {
  const wanted = plan.layout.columns;
  const layout = { columns: followColumns(existing, wanted), partitionedBy: [] };
  const withoutValues = layout.columns.filter((_, i) => plan.withoutValues?.includes(wanted[i]!.id)).map(({ id }) => id);
  return { ...plan, layout, withoutValues, follows: true, ...(!isSameLayout(existing, layout) && { replaces: existing }) };
}

/** Plans a job's loads of one table for a common layout. Those with rows decide it, in their order. Errors: InvalidSql. */
export async function planLoads(
  workspace: Workspace,
  loads: readonly { destination: TableDestination; rows: TableRows }[],
  existing: ExistingLayout | undefined,
): Promise<LoadPlan[]> {
  const only = loads.length === 1 ? loads[0] : undefined;
  if (only && existing && followsLoad(existing, only.destination, only.rows)) {
    const { replacesColumns } = only.destination;
    const plan = asFollowing(await planLoad(workspace, only.destination, only.rows, undefined), existing);
    return [{ ...plan, ...(replacesColumns && { replacesColumns }) }];
  }
  let state = existing;
  for (const { destination, rows } of loads.toSorted((a, b) => Number(a.rows.isEmpty ?? false) - Number(b.rows.isEmpty ?? false))) {
    const { layout, withoutValues = [] } = await planLoad(workspace, destination, rows, state);
    const { columns = [], provisional = [], past = [] } = state ?? {};
    const stillProvisional = withoutValues.filter((id) => provisional.includes(id) || columns.every((column) => column.id !== id));
    const followsLabels = existing ? existing.followsLabels : true;
    state = { ...layout, provisional: stillProvisional, past: [...past, ...columns], isUnfilled: false, followsLabels };
  }
  const replaces = existing && !isSameLayout(existing, state!) && { replaces: existing };
  const settled = state && { ...state, followsLabels: false };
  const plans: LoadPlan[] = [];
  for (const { destination, rows } of loads) plans.push({ ...(await planLoad(workspace, destination, rows, settled)), ...replaces });
  return plans;
}
