import { SqlError } from '../contract.ts';
import type { ChangeOf } from './change.ts';
import { UNDEFINED_COLUMN } from './sql-states.ts';
import { findColumn, type TableColumn } from './table-columns.ts';

interface TargetTable {
  name: string;
  columns: TableColumn[];
  partitionedBy: number[];
}

/** The target columns of an insert, in the order of `query`, which lists the query's column names. Errors: InvalidSql. */
export function targetColumns(
  table: TargetTable,
  { columns, partition = [], isByName }: Pick<ChangeOf<'insert'>, 'columns' | 'partition' | 'isByName'>,
  query: readonly string[],
): TableColumn[] {
  const columnNamed = (name: string): TableColumn => namedColumn(table, name);
  const notPartitioning = partition.find(({ column }) => !table.partitionedBy.includes(columnNamed(column).id));
  if (notPartitioning) refuse(`the table ${table.name} is not partitioned by ${notPartitioning.column}`);
  const inClause = partition.map(({ column }) => columnNamed(column));
  refuseDuplicates(inClause);
  const fixed = partition.filter(({ value }) => value).map(({ column }) => columnNamed(column));
  const given = (isByName ? query : columns)?.map(columnNamed) ?? expectedColumns(table, inClause, fixed);
  refuseDuplicates([...fixed, ...given]);
  if (given.length !== query.length)
    refuse(
      `${columns ? 'the statement names' : `the table ${table.name} has`} ${given.length} columns, but the query gives ${query.length}`,
    );
  return given;
}

/** Errors: InvalidSql if the table has no such column. */
export const namedColumn = ({ name: table, columns }: Pick<TargetTable, 'name' | 'columns'>, name: string): TableColumn =>
  findColumn(columns, name) ?? refuse(`the table ${table} has no column ${name}`, UNDEFINED_COLUMN);

/** Rejects a statement that assigns a column twice. Errors: InvalidSql. */
export function refuseDuplicates(columns: readonly TableColumn[]): void {
  const twice = columns.find((column, i) => columns.indexOf(column) < i);
  if (twice) refuse(`the column ${twice.name} gets two values`);
}

/**
 * The targets of an insert without a column list. After a `partition` clause, partition columns come last, as in Hive, and those in the clause keep
 * the clause's order. `fixed` columns get their value from the clause, so they are left out.
 */
function expectedColumns(
  { columns, partitionedBy }: TargetTable,
  inClause: readonly TableColumn[],
  fixed: readonly TableColumn[],
): TableColumn[] {
  const unfixed = columns.filter((column) => !fixed.includes(column));
  if (inClause.length === 0) return unfixed;
  const isPartition = ({ id }: TableColumn): boolean => partitionedBy.includes(id);
  const inOrder = partitionedBy.flatMap((id) => unfixed.filter((column) => column.id === id));
  const written = inClause.filter((column) => unfixed.includes(column));
  return [
    ...unfixed.filter((column) => !isPartition(column)),
    ...inOrder.map((column) => (inClause.includes(column) ? written.shift()! : column)),
  ];
}

const refuse = (message: string, sqlState?: string): never => {
  throw new SqlError('InvalidSql', message, { details: sqlState === undefined ? {} : { sqlState } });
};
