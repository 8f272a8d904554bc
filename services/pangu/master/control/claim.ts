/**
 * A repair workflow, running or paused, holds a lease ("claim") on repairs and renews it. Meanwhile the master's control loop copies no replicas.
 * When the claim expires, the loop resumes, so repairs do not depend on Temporal.
 */
import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../../base/database.ts';

const CLAIM = 'repair-claim';
const NOW_MS = sql`(extract(epoch from clock_timestamp()) * 1000)::bigint`;

export interface RepairClaim {
  holder: string;
  untilMs: number;
}

/** `forMs` 0 releases the claim. A valid claim of another holder is not changed. @returns the current claim, if any */
export async function claimRepair(db: Queryable, holder: string, forMs: number): Promise<RepairClaim | undefined> {
  await db.execute(sql`
    insert into pangu.settings (name, value)
    values (${CLAIM}, jsonb_build_object('holder', ${holder}::text, 'untilMs', ${NOW_MS} + ${forMs}::bigint)::text)
    on conflict (name) do update set value = excluded.value
    where settings.value::jsonb ->> 'holder' = ${holder} or (settings.value::jsonb ->> 'untilMs')::bigint <= ${NOW_MS}`);
  return repairClaim(db);
}

export async function repairClaim(db: Queryable): Promise<RepairClaim | undefined> {
  const [row] = await rows<{ value: string }>(
    db,
    sql`select value from pangu.settings where name = ${CLAIM} and (value::jsonb ->> 'untilMs')::bigint > ${NOW_MS}`,
  );
  return row && (JSON.parse(row.value) as RepairClaim);
}
