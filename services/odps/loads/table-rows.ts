import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../base/database.ts';
import type { PartitionedRows } from '../../fuxi/tables-contract.ts';
import { partitionColumns, type TableLayout } from '../core/load-target.ts';
import { readDefinition } from '../store/read-tables.ts';

/** A table as jobs see it. */
export const tableRows = (table: TableLayout, files: PartitionedRows['files']): PartitionedRows => ({
  files: files.map(({ path, size, partition }) => ({ path, size, partition })),
  partitionedBy: partitionColumns(table).map(({ name }) => name),
  columns: table.columns.map(({ name, type, key }) => ({ name, type, ...(key === undefined ? {} : { key }) })),
});

/** Reads a table's columns, and lists the files whose partition has all of `values`. Undefined for a missing table or a view. */
export async function readTableMetadata(
  db: Queryable,
  name: string,
  { values = [], lock = false }: { values?: string[]; lock?: boolean } = {},
): Promise<PartitionedRows | undefined> {
  const table = await readDefinition(db, name, { lock });
  if (!table || table.query !== null) return undefined;
  const files = await rows<PartitionedRows['files'][number]>(
    db,
    sql`select path, bytes as size, partition from odps.table_files where "table" = ${name} and partition @> ${JSON.stringify(values)}::jsonb`,
  );
  return tableRows(table, files);
}
