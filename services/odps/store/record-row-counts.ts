/** A table's versions are forgotten after a day, so their counts of rows are recorded. */

import { sql } from 'drizzle-orm';
import type { Queryable } from '../../base/database.ts';

/** Records the present version of each table. After a week only the last count of each day stays, and after 400 days none. */
export async function recordRowCounts(db: Queryable, nowMs: number): Promise<void> {
  const now = sql`to_timestamp(${nowMs}::float8 / 1000)`;
  await db.execute(
    sql`insert into odps.row_counts (table_id, version, at, rows)
      select t.id, t.version, s.at, (select coalesce(sum(rows), 0) from odps.table_files where "table" = t.name)
      from odps.tables t join odps.table_states s on s.table_id = t.id and s.version = t.version
      where t.query is null and not exists (select from odps.row_counts where table_id = t.id and version = t.version)
      for key share of t skip locked on conflict do nothing`,
  );
  await db.execute(
    sql`delete from odps.row_counts c using (select table_id, version, at, lead(at) over (partition by table_id order by version) as next from odps.row_counts) o
      where c.table_id = o.table_id and c.version = o.version and o.next < ${now} - interval '7 days'
        and (o.at < ${now} - interval '400 days' or (o.at at time zone 'utc')::date = (o.next at time zone 'utc')::date)`,
  );
}
