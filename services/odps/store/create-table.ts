import { sql } from 'drizzle-orm';
import { combinedStatement } from '../../base/combined.ts';
import { type Queryable, rows } from '../../base/database.ts';
import { SqlError } from '../contract.ts';
import type { StoredTable, TableRow } from '../core/stored-table.ts';
import { addFiles, addVersion } from './publish.ts';
import { lockSchemaOf } from './schema-store.ts';

export type NewTable = Pick<StoredTable, 'id' | 'name' | 'owner' | 'columns' | 'partitionedBy' | 'files'> &
  Partial<Pick<TableRow, 'spelling'>>;

const insertTable = combinedStatement(
  'id uuid, name text, owner text, columns jsonb, partitioned_by jsonb, spelling text',
  (given) => sql`with wanted as (select * from ${given}), inserted as (
      insert into odps.tables (id, name, owner, columns, partitioned_by, version, spelling)
      select id, name, owner, columns, partitioned_by, 1, spelling from wanted order by item on conflict (name) do nothing returning id
    ) select item from wanted join inserted using (id)`,
);

/** Adds a table to the catalogue, with its first version. Its files are already in Pangu. Errors: TableExists. */
export async function createTable(
  tx: Queryable,
  { id, name, owner, columns, partitionedBy, files, spelling = null }: NewTable,
): Promise<void> {
  await lockSchemaOf(tx, name);
  const inserted = await insertTable(tx, { id, name, owner, columns, partitioned_by: partitionedBy, spelling });
  if (inserted.length === 0) throw tableExists(name);
  await addVersion(tx, { id, version: 1, change: 'create' });
  await addFiles(tx, name, 1, files);
}

export type NewView = Pick<TableRow, 'name' | 'owner' | 'columns' | 'dependsOn' | 'spelling'> & { query: string };

/** Adds a view to the catalogue. `mayReplace`: whether it may replace an existing view. Errors: TableExists. */
export async function createView(
  tx: Queryable,
  { name, owner, columns, query, dependsOn, spelling }: NewView,
  mayReplace: boolean,
): Promise<void> {
  await lockSchemaOf(tx, name);
  const inserted = await rows(
    tx,
    sql`insert into odps.tables as t (name, owner, columns, query, depends_on, spelling)
      values (${name}, ${owner}, ${JSON.stringify(columns)}::jsonb, ${query}, ${JSON.stringify(dependsOn)}::jsonb, ${spelling})
      on conflict (name) do update set owner = excluded.owner, columns = excluded.columns, query = excluded.query, depends_on = excluded.depends_on, spelling = excluded.spelling
      where ${mayReplace} and t.query is not null returning id`,
  );
  if (inserted.length === 0) throw tableExists(name);
}

export const tableExists = (name: string): SqlError => new SqlError('TableExists', `there is a table ${name} already`);
