/** Applies the revocations and rotations of keys to the access keys that were made with them. Nuwa's entries expire, and access keys don't. */
import { and, eq, isNotNull, isNull, sql } from 'drizzle-orm';
import { systemClock } from '../base/clock.ts';
import { isDatabaseUnavailable, type Queryable } from '../base/database.ts';
import type { Logger } from '../base/log.ts';
import { type Loop, startLoop } from '../base/loop.ts';
import type { RevocationList } from '../zhongkui/revocations-contract.ts';
import { accessKeys } from './tables.ts';

const CHECK_INTERVAL_MS = 2_000;
/** An access key can be newer than the entry that concerns it, as in the overlap of a rotation. Nuwa keeps each entry for twice this time at least. */
const RESCAN_INTERVAL_MS = 300_000;

export function keepStoringRevocations(db: Queryable, revocations: RevocationList, log: Logger): Loop {
  let stored: { version: number; atMs: number } | undefined;
  return startLoop({
    name: 'access_key.revocations',
    intervalMs: CHECK_INTERVAL_MS,
    firstMs: 0,
    isTransient: isDatabaseUnavailable,
    clock: systemClock,
    log,
    async round() {
      const now = { version: revocations.version, atMs: systemClock.monotonicMs() };
      if (now.version === stored?.version && now.atMs - stored.atMs < RESCAN_INTERVAL_MS) return;
      await storeRevocations(db, revocations);
      stored = now;
    },
  });
}

export async function storeRevocations(db: Queryable, revocations: RevocationList): Promise<void> {
  const { id, revocableBy, revokedAt } = accessKeys;
  const keys = await db
    .select({ id, revocableBy })
    .from(accessKeys)
    .where(and(isNull(revokedAt), isNotNull(revocableBy)));
  for (const key of keys) {
    const checked = revocations.check(key.revocableBy!);
    const added = checked.revocableBy.filter((each) => !key.revocableBy!.includes(each));
    if (!checked.isRevoked && added.length === 0) continue;
    await db
      .update(accessKeys)
      .set(checked.isRevoked ? { revokedAt: sql`now()` } : { revocableBy: sql`${revocableBy} || ${JSON.stringify(added)}::text::jsonb` })
      .where(and(eq(id, key.id), isNull(revokedAt)));
  }
}
