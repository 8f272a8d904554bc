import { sql } from 'drizzle-orm';
import { combinedStatement } from '../../base/combined.ts';
import { type Queryable, rows } from '../../base/database.ts';
import { SqlError } from '../contract.ts';
import { type Alteration, withNestedMarkOf } from '../core/alter-columns.ts';
import { withLabelsOf } from '../core/enum-labels.ts';
import { isSameLayout, type TableLayout } from '../core/load-target.ts';
import { markProvisional, provisionalIds } from '../core/provisional-columns.ts';
import type { TableRow } from '../core/stored-table.ts';
import type { TableColumn } from '../core/table-columns.ts';
import { tableExists } from './create-table.ts';
import { addVersion } from './publish.ts';
import { withColumnIds } from './read-tables.ts';
import { lockSchemaOf } from './schema-store.ts';

type Altered = Pick<TableRow, 'version' | 'columns' | 'pastColumns'>;

/** Changes a table's columns in the catalogue, as a new version. The old columns stay in `pastColumns`. Errors: UnknownTable, those of `alter`. */
export async function alterTable(tx: Queryable, id: string, alter: Alteration): Promise<void> {
  const { version, columns, pastColumns } = await lockTable(tx, id);
  const next = alter(
    columns,
    pastColumns.flatMap((past) => past.columns),
  );
  const until = version + 1;
  await tx.execute(
    sql`update odps.tables set version = ${until}, columns = ${JSON.stringify(next)}::jsonb,
      past_columns = ${JSON.stringify([...pastColumns, { until, columns }])}::jsonb where id = ${id}`,
  );
  await addVersion(tx, { id, version: until, change: 'alter' });
}

/** Sets the comment of a table or view, or of the column that `find` selects. */
export async function commentOn(
  tx: Queryable,
  id: string,
  text: string | null,
  find?: (columns: readonly TableColumn[]) => TableColumn,
): Promise<void> {
  const { columns } = await lockTable(tx, id);
  const commented = find?.(columns);
  if (!commented) return void (await tx.execute(sql`update odps.tables set comment = ${text} where id = ${id}`));
  await tx.execute(sql`update odps.tables set columns = ${JSON.stringify(withComment(columns, commented, text))}::jsonb where id = ${id}`);
}

export function withComment(columns: readonly TableColumn[], commented: TableColumn, text: string | null): TableColumn[] {
  const { comment: _, ...column } = commented;
  return columns.map((each) => (each === commented ? { ...column, ...(text === null ? {} : { comment: text }) } : each));
}

/** Renames a table; its files stay attached. Errors: TableExists. */
export async function renameTable(tx: Queryable, id: string, to: string, spelling: string | null): Promise<void> {
  await lockTable(tx, id);
  await lockSchemaOf(tx, to);
  const taken = await rows(tx, sql`select from odps.tables where name = ${to}`);
  if (taken.length > 0) throw tableExists(to);
  await tx.execute(sql`update odps.tables set name = ${to}, spelling = ${spelling} where id = ${id}`);
}

async function lockTable(tx: Queryable, id: string): Promise<Altered> {
  const [table] = await rows<Altered>(
    tx,
    sql`select version, columns, past_columns as "pastColumns" from odps.tables where id = ${id} for update`,
  );
  if (!table) throw new SqlError('UnknownTable', 'the table was dropped meanwhile');
  return { ...table, columns: withColumnIds(table.columns) };
}

const updateLayout = combinedStatement(
  'id uuid, columns jsonb, partitioned_by jsonb, past jsonb',
  (
    given,
  ) => sql`update odps.tables t set columns = given.columns, partitioned_by = given.partitioned_by, past_columns = past_columns || given.past
    from ${given} where t.id = given.id`,
);

type VersionedLayout = TableLayout & Pick<TableRow, 'id' | 'version'>;

/** Sets the columns of the table's next version, for a job's change or its undo. Call `publish` afterwards. */
export async function storeNextLayout(tx: Queryable, table: VersionedLayout, next: TableLayout): Promise<void> {
  const past = isSameLayout(next, table) ? [] : [{ until: table.version + 1, columns: table.columns, isByJob: true }];
  await updateLayout(tx, { id: table.id, columns: next.columns, partitioned_by: next.partitionedBy, past });
}

/** Gives the table's next version the columns of an earlier one. Call `publish` afterwards. */
export async function restoreLayout(
  tx: Queryable,
  table: VersionedLayout,
  earlier: TableLayout & Pick<TableRow, 'version'>,
): Promise<void> {
  // A comment may be newer than the layout, and so may the labels of an enum.
  const columns = earlier.columns.map((column) => {
    const present = table.columns.find(({ id }) => id === column.id);
    if (!present) return column;
    return { ...withNestedMarkOf(withLabelsOf(present, column.type), column), ...(column.hadDates && { hadDates: column.hadDates }) };
  });
  await storeNextLayout(tx, table, { ...earlier, columns: markProvisional(columns, provisionalIds(earlier), table.version + 1) });
}
