/** Decides whether a job's rows can go into a table, and which table they create if there is none. */

import { quotedName } from '../../base/sql-quote.ts';
import { SqlError } from '../contract.ts';
import { canPartition, findColumn, type NestedDates, nameInFiles, nestedMarkOf, type TableColumn } from './table-columns.ts';
import { isSystemSchema, splitTableName } from './table-name.ts';

/** What a table's files depend on. */
export interface TableLayout {
  columns: TableColumn[];
  partitionedBy: number[];
}

type Partition = Readonly<Record<string, string>>;
export type RowColumn = Pick<TableColumn, 'name' | 'type'>;

/** DuckDB's type of a column that has only nulls. */
export const isNullType = (type: string): boolean => /^"?NULL"?$/.test(type);

/** Whether files that were written for one layout are valid in the other. */
export function isSameLayout(a: TableLayout, b: TableLayout): boolean {
  const text = ({ columns, partitionedBy }: TableLayout): string =>
    JSON.stringify([
      columns.map((column) => [column.id, column.name, nameInFiles(column), column.type, column.isPortable, column.isRequired]),
      partitionedBy,
    ]);
  return text(a) === text(b);
}

export const hasColumn = ({ columns }: Pick<TableLayout, 'columns'>, id: number): boolean => columns.some((column) => column.id === id);

/** Errors: InvalidSql if no table can have this name. */
export function checkNewTableName(name: string): void {
  const { schema, table } = splitTableName(name);
  if (schema === '' || !/^[^./\\]+$/.test(table) || isSystemSchema(schema))
    refuse(`a table can't be named "${name}"; use a name such as totals or eu.totals`);
}

/** The first column of a table whose first load has not even shown names. */
export const UNKNOWN_COLUMN = { name: 'column0', type: 'VARCHAR' };

/** The layout of a new table: the columns of the rows, and then the partition columns that they lack. Errors: InvalidSql. */
export function newLayout(partition: Partition, given: readonly (RowColumn & NestedDates)[]): TableLayout {
  const added = Object.keys(partition).flatMap((name) => (findColumn(given, name) ? [] : [{ name, type: 'VARCHAR' }]));
  const columns = [...(given.length > 0 ? given : [UNKNOWN_COLUMN]), ...added].map((column, i) => {
    const { name, type } = column;
    const isText = type === 'VARCHAR' || isNullType(type);
    const isDate = /^\d{4}-\d\d-\d\d$/.test(partitionValue(partition, name) ?? '');
    return { id: i + 1, name, type: isText ? (isDate ? 'DATE' : 'VARCHAR') : type, ...nestedMarkOf(column) };
  });
  const partitionedBy = Object.keys(partition).map((name) => {
    const { id, type } = findColumn(columns, name)!;
    if (!canPartition(type)) refuse(`a table can't be partitioned by ${name}, which is ${type}; choose another column`);
    return id;
  });
  return { columns, partitionedBy };
}

export const partitionValue = (partition: Partition, column: string): string | undefined =>
  Object.entries(partition).find(([name]) => name.toLowerCase() === column.toLowerCase())?.[1];

export const partitionColumns = ({ columns, partitionedBy }: TableLayout): TableColumn[] =>
  partitionedBy.map((id) => columns.find((column) => column.id === id)!);

/** Errors: InvalidSql if `partition` has a column twice. */
export function checkPartitionNames(partition: Partition): void {
  const names = Object.keys(partition).map((name) => name.toLowerCase());
  if (names.includes('')) refuse('a column of "partition" has no name');
  const twice = names.find((name, i) => names.indexOf(name) < i);
  if (twice !== undefined) refuse(`"partition" has the column ${twice} twice`);
}

/** Errors: InvalidSql unless `partition` is empty, or has exactly the table's partition columns. */
export function checkPartition(table: string, layout: TableLayout, partition: Partition): void {
  const given = Object.keys(partition);
  const wanted = partitionColumns(layout);
  if (given.length === 0 || (given.length === wanted.length && given.every((name) => findColumn(wanted, name)))) return;
  if (wanted.length === 0)
    refuse(`the table ${table} has no partitions; remove "partition" to replace all its rows, or load another table`);
  const names = wanted.map(({ name }) => name).join(', ');
  refuse(`the table ${table} is partitioned by ${names}, not by ${given.join(', ')}; give "partition" a value for exactly ${names}`);
}

/** Errors: InvalidSql if the rows have a column that the table lacks, or lack one that it needs. */
export function checkColumns(table: string, layout: TableLayout, partition: Partition, given: readonly RowColumn[]): void {
  const added = given.filter(({ name }) => !findColumn(layout.columns, name));
  if (added.length > 0) refuseAdded(table, added, missingColumns(layout, partition, given));
  for (const { id, name, isRequired, default: value } of missingColumns(layout, partition, given)) {
    if (layout.partitionedBy.includes(id))
      refuse(`the table ${table} is partitioned by ${name}, which the rows lack; add it to the rows, or give its value in "partition"`);
    if (isRequired && !value)
      refuse(
        `the column ${name} of the table ${table} is not null, but the rows lack it; add it to the rows, or run: ${alterSql(table, [`alter ${quotedName(name)} drop not null`])}`,
      );
  }
}

/** The checks see the keys before they get the table's types. Errors: InvalidSql if different texts, such as `2` and `2.0`, could become one key. */
export function checkKeyTypes(table: string, layout: TableLayout, key: readonly string[], given: readonly RowColumn[]): void {
  for (const name of key) {
    const [from, to] = [findColumn(given, name)?.type, findColumn(layout.columns, name)];
    if (!from || !to || from === to.type || !/VARCHAR|JSON/.test(from)) continue;
    const asText = layout.partitionedBy.includes(to.id) ? '' : `, or run: ${alterSql(table, [`alter ${quotedName(name)} type ${from}`])}`;
    // As text, the stored dates would be spelled otherwise than the new ones, and so be other keys.
    const advice = /^(DATE|TIMESTAMP)/.test(to.type) ? ', with strptime or the option "dateFormat"' : asText;
    refuse(`the key ${name} is ${from} in the rows, but ${to.type} in the table ${table}; let the task give it that type${advice}`);
  }
}

/** Errors: InvalidSql if a column of the table would become null in the new rows. */
export function checkNoColumnIsMissing(table: string, layout: TableLayout, partition: Partition, given: readonly RowColumn[]): void {
  const missing = missingColumns(layout, partition, given).filter((column) => column.default === undefined);
  if (missing.length === 0) return;
  const added = given.filter(({ name }) => !findColumn(layout.columns, name));
  const nulls = missing.map(({ name }) => `null as ${quotedName(name)}`).join(', ');
  const statement = alterSql(
    table,
    missing.map(({ name }) => `drop ${quotedName(name)}`),
  );
  refuse(
    `the rows lack the column ${namesOf(missing)} of the table ${table}, which would lose its values${renameAdvice(table, missing, added)}let the task give it, as in: ${nulls}; or, to delete it from all rows, run: ${statement}`,
  );
}

/** The column of the table that a column of the rows goes to. Errors: InvalidSql. */
export const targetColumn = (table: string, { columns }: TableLayout, column: RowColumn): TableColumn =>
  findColumn(columns, column.name) ?? refuseAdded(table, [column], []);

const missingColumns = ({ columns }: TableLayout, partition: Partition, given: readonly RowColumn[]): TableColumn[] =>
  columns.filter(({ name }) => !findColumn(given, name) && partitionValue(partition, name) === undefined);

const namesOf = (columns: readonly RowColumn[]): string => columns.map(({ name }) => name).join(', ');

function refuseAdded(table: string, added: readonly RowColumn[], missing: readonly RowColumn[]): never {
  const statement = alterSql(
    table,
    added.map(({ name, type }) => `add ${quotedName(name)} ${isNullType(type) ? 'VARCHAR' : type}`),
  );
  return refuse(
    `the table ${table} has no column ${namesOf(added)}${renameAdvice(table, missing, added)}set "newColumns": "add" in the output, leave it out of the rows, or run: ${statement}`,
  );
}

/** Leads from a problem to its advice. A renamed column must not be added or dropped, because the older rows would lose their values. */
function renameAdvice(table: string, [from]: readonly RowColumn[], [to]: readonly RowColumn[]): string {
  if (!from || !to) return '; ';
  const statement = alterSql(table, [`rename ${quotedName(from.name)} to ${quotedName(to.name)}`]);
  return `. If ${from.name} was renamed to ${to.name}, run: ${statement}; otherwise `;
}

export const alterSql = (table: string, changes: readonly string[]): string =>
  `alter table ${table.split('.').map(quotedName).join('.')} ${changes.join(', ')}`;

function refuse(message: string): never {
  throw new SqlError('InvalidSql', message);
}
