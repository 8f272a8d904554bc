import { count, lt, sql } from 'drizzle-orm';
import { type Database, rows } from '../base/database.ts';
import { newId } from '../base/ids.ts';
import { DAY_MS } from '../base/units.ts';
import { limitsOf, lossOf } from './core/budget.ts';
import { append } from './ops/append.ts';
import { retention } from './ops/retention.ts';
import { auditRecords as records } from './tables.ts';

/** Deletes the records that are older than the retention. Of a budget with too many, it also deletes the oldest, and records that loss. */
export async function forgetOld(db: Database, nowMs: number): Promise<void> {
  const { days } = await retention(db);
  await db.delete(records).where(lt(records.at, new Date(nowMs - days * DAY_MS)));
  for (const { budget, size } of await db.select({ budget: records.budget, size: count() }).from(records).groupBy(records.budget)) {
    const { stored } = limitsOf(budget);
    if (size <= stored) continue;
    await db.transaction(async (tx) => {
      const [deleted] = await rows<{ events: number | null }>(
        tx,
        sql`with deleted as (
          delete from ${records} where id in (select id from ${records} where budget = ${budget} order by at desc, id desc offset ${stored})
          returning count)
        select sum(count)::bigint as events from deleted`,
      );
      if (!deleted?.events) return;
      const loss = lossOf(`only the newest ${stored} records are kept for: ${budget}`);
      await append(tx, [{ ...loss, id: newId(), atMs: nowMs, lastAtMs: nowMs, count: deleted.events }], '');
    });
  }
}
