import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../base/database.ts';
import type { TableFile, TableRow } from '../core/stored-table.ts';
import type { TableColumn } from '../core/table-columns.ts';
import { filesOfVersionSql } from './read-table-at.ts';
import { textRowsSql } from './text-list.ts';

export interface TableSummary extends Pick<TableRow, 'id' | 'dependsOn' | 'spelling'> {
  name: string;
  owner: string;
  columns: readonly Omit<TableColumn, 'id'>[];
  rows: number;
  bytes: number;
  comment: string | null;
  isView: boolean;
  /** The last change of its rows or columns. Unknown for a view, and inside a transaction. */
  changedAtMs?: number | null;
}

/** Lists all tables and views in ODPS's catalogue, with the row and byte counts of their current files. */
export const listTables = (db: Queryable): Promise<TableSummary[]> =>
  rows(
    db,
    sql`select id, name, spelling, depends_on as "dependsOn", owner, columns, comment, query is not null as "isView", coalesce(sum(f.rows), 0)::bigint as rows, coalesce(sum(f.bytes), 0)::bigint as bytes,
        (select extract(epoch from coalesce(max(at) filter (where change <> 'compact'), min(at))) * 1000 from odps.table_states where table_id = t.id)::bigint as "changedAtMs"
      from odps.tables t left join odps.table_files f on f."table" = t.name group by t.name order by t.name`,
  );

export const listDefinitions = (db: Queryable): Promise<Pick<TableSummary, 'name' | 'columns' | 'isView'>[]> =>
  rows(db, sql`select name, columns, query is not null as "isView" from odps.tables order by name`);

/** Row and byte counts of the tables at these versions, by table id. @param excludedPaths files that are not counted */
export async function sizesAt(
  db: Queryable,
  tables: readonly Pick<TableRow, 'id' | 'version'>[],
  excludedPaths: readonly string[],
): Promise<Map<string, Pick<TableFile, 'rows' | 'size'>>> {
  const versions = JSON.stringify(tables.map(({ id, version }) => ({ id, version })));
  const found = await rows<{ id: string; rows: number; size: number }>(
    db,
    sql`select state.id, sum(rows)::bigint as rows, sum(bytes)::bigint as size
      from jsonb_to_recordset(${versions}::jsonb) as state (id uuid, version bigint), lateral (${filesOfVersionSql(sql`state.id`, sql`state.version`)}) files
      where path not in (${textRowsSql(excludedPaths)}) group by state.id`,
  );
  return new Map(found.map((table) => [table.id, table]));
}
