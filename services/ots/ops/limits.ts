/** Sets and lists the rate limits of OTS tables and access keys. DynamoDB has no such calls, so they are served only through Kuafu. */
import { and, eq } from 'drizzle-orm';
import type { Limit } from '../contract.ts';
import { limits } from '../tables.ts';
import { type Call, may, requireRight, tableFor } from './call.ts';

/** Limiting an access key needs `admin` on all tables, which the empty name stands for. */
const tableOf = ({ kind, name }: Limit): string => (kind === 'table' ? name : '');

/** `reads` and `writes` are per second, and null for no limit. `tableFor` checks that the table exists; `forget` clears the cache of limits. */
export async function setLimit(call: Call, limit: Limit): Promise<void> {
  const { kind, name, reads, writes } = limit;
  requireRight(call, ['admin'], tableOf(limit));
  if (kind === 'table') await tableFor(call, ['admin'], name);
  const { db } = call.store;
  if (reads === null && writes === null) await db.delete(limits).where(and(eq(limits.kind, kind), eq(limits.name, name)));
  else
    await db
      .insert(limits)
      .values(limit)
      .onConflictDoUpdate({ target: [limits.kind, limits.name], set: { reads, writes } });
  call.limits.forget();
  call.log.info({ ...limit, by: call.caller.name }, 'ots.limit_set');
}

export async function listLimits(call: Call): Promise<Limit[]> {
  const all = await call.store.db.select().from(limits).orderBy(limits.kind, limits.name);
  return all.filter((limit) => may(call, ['admin'], tableOf(limit)));
}
