import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../../base/database.ts';

/** Name of the `settings` row with the totals of under-replicated chunks at the last check. Read to start repair workflows, and for status. */
const SETTING_NAME = 'lacking';

export interface UnderReplication {
  chunks: number;
  bytes: number;
  atMs: number;
}

export async function recordUnderReplication(db: Queryable, summary: UnderReplication): Promise<void> {
  await db.execute(sql`
    insert into pangu.settings (name, value) values (${SETTING_NAME}, ${JSON.stringify(summary)}) on conflict (name) do update set value = excluded.value`);
}

export async function readUnderReplication(db: Queryable): Promise<UnderReplication | undefined> {
  const [row] = await rows<{ value: string }>(db, sql`select value from pangu.settings where name = ${SETTING_NAME}`);
  return row && (JSON.parse(row.value) as UnderReplication);
}
