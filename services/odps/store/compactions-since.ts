import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../base/database.ts';
import type { TableRow } from './stored-table.ts';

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
