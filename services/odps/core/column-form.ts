/**
 * The type that a table's files have for a column. Releases before 0.5 left that to DuckDB's writer. A column has one form in all its files, so
 * those that they created keep theirs, and `isPortable` marks the others.
 */
import { type ColumnType, leavesOf, parseType, typeSql } from '../../base/column-type.ts';
import { scalarName, storedSql, storedType, withoutSizes } from '../../base/stored-type.ts';
import type { TableColumn } from './table-columns.ts';

export type ColumnForm = Pick<TableColumn, 'type' | 'isPortable'>;

const WRITTEN_OTHERWISE = [
  'HUGEINT',
  'UHUGEINT',
  'UINTEGER',
  'UBIGINT',
  'INTERVAL',
  'TIME WITH TIME ZONE',
  'TIME_NS',
  'GEOMETRY',
  'VARIANT',
];

/** Whether an earlier release would store the type in another way than `storedType` says, or could not write to such a column. */
export function needsPortableForm(text: string): boolean {
  const type = parseType(text);
  const leaves = leavesOf(type);
  const hasArray = typeSql(withoutSizes(type)) !== typeSql(type);
  const hasNestedEnum = type.kind !== 'enum' && leaves.some(({ kind }) => kind === 'enum');
  return hasArray || hasNestedEnum || leaves.some((leaf) => leaf.kind === 'union' || WRITTEN_OTHERWISE.includes(scalarName(leaf)));
}

export const hasEarlierForm = ({ type, isPortable }: ColumnForm): boolean => !isPortable && needsPortableForm(type);

export const isSameForm = (a: ColumnForm, b: ColumnForm): boolean => a.type === b.type && a.isPortable === b.isPortable;

/** The column with the type and form of another. */
export function withFormOf<Column extends Partial<ColumnForm>>(column: Column, { type, isPortable }: ColumnForm): Column & ColumnForm {
  const { isPortable: _, ...rest } = column;
  return { ...rest, type, ...(isPortable && { isPortable }) } as Column & ColumnForm;
}

export function typeInFiles(column: ColumnForm): ColumnType {
  const type = parseType(column.type);
  return hasEarlierForm(column) ? type : storedType(type, 'table');
}

/** SQL that converts `value`, which has the column's type, to its type in the files. */
export const valueInFiles = (value: string, column: ColumnForm): string =>
  hasEarlierForm(column) ? value : storedSql(value, parseType(column.type), 'table');

export const isUnion = (type: string): boolean => parseType(type).kind === 'union';

/** SQL that casts a value to a column's type. DuckDB would turn a null integer into a union that is not null, but holds that null. */
export const castToType = (value: string, type: string): string =>
  isUnion(type) ? `[cast(${value} as ${type})][if(${value} is null, null, 1)]` : `cast(${value} as ${type})`;
