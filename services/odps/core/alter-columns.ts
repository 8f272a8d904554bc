import { SqlError } from '../contract.ts';
import { type ColumnForm, withFormOf } from './column-form.ts';
import { DUPLICATE_COLUMN, UNDEFINED_COLUMN } from './sql-states.ts';
import { findColumn, nameInFiles, type TableColumn } from './table-columns.ts';

/**
 * The effect of an `alter table` on a table's columns. Files are not rewritten: they keep a column's old name (its `key`), and a column that they
 * lack reads as null. `past` has all columns that the table ever had, whose ids and keys must not be reused.
 */
export type Alteration = (columns: readonly TableColumn[], past: readonly TableColumn[]) => TableColumn[];

export const addColumn =
  ({ name, key: _, ...added }: Omit<TableColumn, 'id'>): Alteration =>
  (columns, past) => {
    if (findColumn(columns, name))
      throw new SqlError('InvalidSql', `there is a column ${name} already`, { details: { sqlState: DUPLICATE_COLUMN } });
    const known = [...past, ...columns];
    const keys = new Set(known.map((column) => nameInFiles(column).toLowerCase()));
    let key = name;
    for (let i = 2; keys.has(key.toLowerCase()); i++) key = `${name}_${i}`;
    const id = 1 + Math.max(...known.map((column) => column.id));
    return [...columns, { ...added, id, name, ...(key === name ? {} : { key }) }];
  };

export const changeColumn =
  (name: string, change: (column: TableColumn) => TableColumn): Alteration =>
  (columns) => {
    const changed = knownColumn(columns, name);
    return columns.map((column) => (column === changed ? change(column) : column));
  };

/** The column without the marks of a type that was inferred. */
export const asDeclared = ({ hadDates: _, nested: __, ...column }: TableColumn): TableColumn => column;

/** The column with the mark of nested dates that another has, or lacks. */
export function withNestedMarkOf<Column extends Pick<TableColumn, 'nested'>>(
  column: Column,
  { nested }: Pick<TableColumn, 'nested'>,
): Column {
  if (nested === column.nested) return column;
  const { nested: _, ...unmarked } = column;
  return { ...unmarked, ...(nested && { nested }) } as Column;
}

/** The column that replaces `old`, if any, with the type that new rows show. It needs a new id. */
export function inferredColumn(
  old: TableColumn | undefined,
  wanted: Pick<TableColumn, 'name' | 'nested'> & ColumnForm,
): Omit<TableColumn, 'id'> {
  const kept = old && { ...asDeclared(old), isRetyped: true as const };
  return withNestedMarkOf(withFormOf({ ...kept, name: wanted.name }, wanted), wanted);
}

/** The column gets a new id, because an id has one stored type in all files and versions. The caller must rewrite the rows. */
export const retypeColumn =
  (name: string, form: ColumnForm): Alteration =>
  (columns, past) =>
    changeColumn(name, (old) => addColumn({ ...withFormOf(asDeclared(old), form), isRetyped: true })([], [...past, ...columns])[0]!)(
      columns,
      past,
    );

export const dropColumn =
  (name: string): Alteration =>
  (columns) => {
    const dropped = knownColumn(columns, name);
    if (columns.length === 1) throw new SqlError('InvalidSql', `a table needs a column, and ${name} is the only one`);
    return columns.filter((column) => column !== dropped);
  };

export const renameColumn =
  (name: string, to: string): Alteration =>
  (columns) => {
    const renamed = knownColumn(columns, name);
    if (columns.some((column) => column !== renamed && column.name.toLowerCase() === to.toLowerCase()))
      throw new SqlError('InvalidSql', `there is a column ${to} already`, { details: { sqlState: DUPLICATE_COLUMN } });
    return columns.map((column) => (column === renamed ? { ...column, name: to, key: nameInFiles(column) } : column));
  };

export function knownColumn(columns: readonly TableColumn[], name: string): TableColumn {
  const column = findColumn(columns, name);
  if (!column) throw new SqlError('InvalidSql', `there is no column ${name}`, { details: { sqlState: UNDEFINED_COLUMN } });
  return column;
}
