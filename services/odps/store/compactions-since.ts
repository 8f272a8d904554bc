import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../base/database.ts';
import type { TableRow } from '../core/stored-table.ts';

/** Finds those of the tables that were compacted after these versions. `version` is the newest one that has the same rows. */
export function compactionsSince(db: Queryable, tables: Iterable<TableRow>): Promise<{ id: string; version: number }[]> {
  const known = JSON.stringify([...tables].map(({ id, version }) => ({ id, version })));
  return rows(
    db,
    sql`select id, coalesce(min(s.version) filter (where change <> 'compact') - 1, max(s.version)) as version
      from jsonb_to_recordset(${known}::jsonb) as known (id uuid, version bigint)
      join odps.table_states s on table_id = id and s.version > known.version group by id having bool_or(change = 'compact')`,
  );
}

/** The files that each compaction of a table has added and removed, the newest first. One whose old files have begun to expire is left out. */
export function recentCompactions(db: Queryable, name: string): Promise<{ version: number; added: string[]; removed: string[] }[]> {
  return rows(
    db,
    sql`with own as (select id from odps.tables where name = ${name}),
      past as (select * from odps.past_files where table_id = (table own)),
      added as (
        select added as version, jsonb_agg(path) as paths, sum(rows) as rows
        from (select added, path, rows from odps.table_files where "table" = ${name} union all select added, path, rows from past) files group by added
      ),
      removed as (select removed as version, jsonb_agg(path) as paths, sum(rows) as rows from past group by removed)
      select version, added.paths as added, removed.paths as removed from added join removed using (version, rows) join odps.table_states using (version)
      where table_id = (table own) and change = 'compact' order by version desc`,
  );
}
