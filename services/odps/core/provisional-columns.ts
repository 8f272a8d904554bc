/**
 * A job may create its table on a day without rows, or with only nulls or zeros in a column. Such a day shows no types, so these columns are *provisional*:
 * the first load with values sets their types. If the table has never had a row, that load also sets which columns it has. Only loads carry the mark
 * over to the table's next version, so after any SQL statement that changes the table, its types are final.
 */

import { addColumn, inferredColumn, withNestedMarkOf } from './alter-columns.ts';
import { partitionColumns, type RowColumn, type TableLayout, UNKNOWN_COLUMN } from './load-target.ts';
import { type FileRanges, findColumn, type TableColumn } from './table-columns.ts';

export interface ExistingLayout extends TableLayout {
  /** The ids of the provisional columns. */
  provisional: number[];
  /** The columns that the table had before, whose ids and keys are not reused. */
  past: TableColumn[];
  isUnfilled: boolean;
  /** One of its files, if it has any. */
  firstFiles?: { ranges: FileRanges | null }[];
  /** Set if the table follows its program (follow-program.ts). */
  programs?: string[] | undefined;
  /** Its enums take the labels of a load (enum-labels.ts). */
  followsLabels?: boolean | undefined;
}

/** What a load has in a column. */
export type ColumnContent = 'nulls' | 'zeros' | 'values';

interface TableVersion {
  version: number;
  columns: readonly TableColumn[];
}

export const provisionalIds = ({ version, columns }: TableVersion): number[] =>
  columns.filter(({ provisionalAt }) => provisionalAt === version).map(({ id }) => id);

/** Whether only loads without rows have written the table. */
export const isUnfilled = (table: TableVersion & { files: { length: number } }): boolean =>
  table.files.length === 0 && provisionalIds(table).length === table.columns.length;

/** How queries read an unfilled table: like an empty file. */
export const unfilledReading = ({ columns }: { columns: readonly RowColumn[] }): { columns: RowColumn[]; isEmpty: true } => ({
  columns: columns[0]!.name === UNKNOWN_COLUMN.name ? [] : columns.map(({ name, type }) => ({ name, type })),
  isEmpty: true,
});

export const markProvisional = (columns: readonly TableColumn[], ids: readonly number[], version: number): TableColumn[] =>
  columns.map(({ provisionalAt: _, ...column }) => (ids.includes(column.id) ? { ...column, provisionalAt: version } : column));

/**
 * The layout after a load with rows. A column with another type gets a new id, so it reads as null in the earlier files.
 * @param wanted the layout that the load would give a new table.
 */
export function settleLayout(existing: ExistingLayout, wanted: TableLayout, contentOf: (name: string) => ColumnContent): TableLayout {
  const known = [...existing.past, ...existing.columns];
  const columns = (existing.isUnfilled ? wanted : existing).columns.map(({ name }) => {
    const old = findColumn(existing.columns, name);
    const next = findColumn(wanted.columns, name);
    const showsType = contentOf(name) === 'values' || (contentOf(name) === 'zeros' && old?.type === 'VARCHAR');
    if (old && (!next || !showsType || !existing.provisional.includes(old.id))) return old;
    if (old && old.type === next!.type) return withNestedMarkOf(old, next!);
    known.push(...addColumn({ ...inferredColumn(old, next!), name, isRetyped: true })([], known));
    return known.at(-1)!;
  });
  return { columns, partitionedBy: partitionColumns(existing).map(({ name }) => findColumn(columns, name)!.id) };
}
