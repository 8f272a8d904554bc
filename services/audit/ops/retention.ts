import { eq } from 'drizzle-orm';
import type { Queryable } from '../../base/database.ts';
import { auditSettings } from '../tables.ts';

const SETTING = 'retention_days';
const DAYS_DEFAULT = 90;

export async function retention(db: Queryable): Promise<{ days: number }> {
  const [found] = await db.select().from(auditSettings).where(eq(auditSettings.name, SETTING));
  return { days: found?.value ?? DAYS_DEFAULT };
}

export async function setRetention(db: Queryable, days: number): Promise<{ days: number }> {
  await db
    .insert(auditSettings)
    .values({ name: SETTING, value: days })
    .onConflictDoUpdate({ target: auditSettings.name, set: { value: days } });
  return { days };
}
