/**
 * A table that a job has created *follows its program*: a load that replaces all rows gives it the columns of a new table. Otherwise a column that
 * was removed from a query would turn into nulls, and later queries would compute with them.
 *
 * Columns that are inferred from data differ by chance from day to day. They are taken only in the first load of a changed program. With
 * `replacesColumns`, any table without partitions takes them.
 */

import { replacesAll, type TableDestination, type TableRows } from '../../fuxi/tables-contract.ts';
import { addColumn, inferredColumn, withNestedMarkOf } from '../core/alter-columns.ts';
import { type ColumnForm, isSameForm } from '../core/column-form.ts';
import { withLoadedLabels } from '../core/enum-labels.ts';
import { type RowColumn, UNKNOWN_COLUMN } from '../core/load-target.ts';
import type { ExistingLayout } from '../core/provisional-columns.ts';
import { findColumn, type TableColumn } from '../core/table-columns.ts';

/** A function without rows, or a query of an empty file, may not even show names. */
export const showsColumns = ({ columns, isEmpty }: TableRows): boolean =>
  columns.some(({ name }) => !isEmpty || name !== UNKNOWN_COLUMN.name);

export function mayFollow({ programs, partitionedBy }: ExistingLayout, destination: TableDestination): boolean {
  if (!replacesAll(destination)) return false;
  return destination.replacesColumns ? partitionedBy.length === 0 : programs !== undefined;
}

/** Whether the table takes the columns of these rows. If its earlier program is unknown, that counts as unchanged. */
export function followsLoad(existing: ExistingLayout, destination: TableDestination, rows: TableRows): boolean {
  const [{ program }, { programs = [] }] = [rows, existing];
  if (!program || !mayFollow(existing, destination) || !showsColumns(rows)) return false;
  if (destination.replacesColumns) return true;
  const isKnown = programs.some((hash) => hash === program.hash || hash === program.releasedHash);
  return program.isTyped || (programs.length > 0 && !isKnown);
}

/** Numbers the `wanted` columns. A changed column gets a new id, because an id has one stored type in all versions of a table. */
export function followColumns(
  { columns, past }: Pick<ExistingLayout, 'columns' | 'past'>,
  wanted: readonly (Pick<TableColumn, 'name' | 'nested'> & ColumnForm)[],
): TableColumn[] {
  const known = [...past, ...columns];
  return wanted.map((column) => {
    const { name } = column;
    const old = findColumn(columns, name);
    if (old?.name === name && isSameForm(old, column)) return withNestedMarkOf(old, column);
    known.push(...addColumn(inferredColumn(old, column))([], known));
    return known.at(-1)!;
  });
}

/** Such as `drops payment`. Empty if the columns are the same. */
export function describeColumnChanges(before: readonly RowColumn[], after: readonly RowColumn[]): string[] {
  const [oldNames, newNames] = [before.map(({ name }) => name), after.map(({ name }) => name)];
  const changes = [
    ...oldNames.filter((name) => !newNames.includes(name)).map((name) => `drops ${name}`),
    ...after.flatMap(({ name, type }) => {
      const old = before[oldNames.indexOf(name)];
      if (!old) return `adds ${name}`;
      return old.type === type ? [] : `changes ${name} from ${old.type} to ${type}`;
    }),
  ];
  return changes.length === 0 && oldNames.some((name, i) => name !== newNames[i]) ? ['reorders the columns'] : changes;
}

/** What a load changes in a table that keeps its other columns. */
export function describeLabelChanges({ columns, followsLabels }: ExistingLayout, rows: TableRows): string[] {
  if (!followsLabels || rows.isEmpty) return [];
  return describeColumnChanges(columns, withLoadedLabels(columns, rows.columns));
}
