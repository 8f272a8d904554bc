/** How many rows a table has had over time. */

import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../base/database.ts';
import { filesOfVersionSql, readVersions } from './read-table-at.ts';

export interface RowCount {
  atMs: number;
  rows: number;
}

/** Each costs a pass over the table's list of files. */
const VERSIONS_COUNTED_MAX = 50;

/** The recorded counts and those of the latest versions, oldest first. */
export async function readRowCounts(db: Queryable, id: string): Promise<RowCount[]> {
  const latest = (await readVersions(db, id)).filter(({ isKept }) => isKept).slice(-VERSIONS_COUNTED_MAX);
  return rows(
    db,
    sql`select (extract(epoch from at) * 1000)::bigint as "atMs", rows from (
        select version, at, rows from odps.row_counts where table_id = ${id}
        union select version, at, (select coalesce(sum(rows), 0)::bigint from (${filesOfVersionSql(id, sql`s.version`)}) files)
        from odps.table_states s where table_id = ${id} and version >= ${latest[0]?.version ?? Number.MAX_SAFE_INTEGER}
      ) counts order by version`,
  );
}
