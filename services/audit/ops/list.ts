import { and, desc, eq, gte, inArray, ne, or, type SQL, sql } from 'drizzle-orm';
import type { Queryable } from '../../base/database.ts';
import { KuafuError } from '../../kuafu/contract.ts';
import type { Caller } from '../../kuafu/guard-contract.ts';
import { callerMay } from '../../kuafu/guard-contract.ts';
import { type AuditQuery, logResource, type StoredRecord, WINDOW_MS } from '../contract.ts';
import { auditRecords as records } from '../tables.ts';

/** Errors: PermissionDenied. */
export async function list(db: Queryable, cluster: string, query: AuditQuery, caller: Caller): Promise<StoredRecord[]> {
  const { user, sinceMs, onlyRefused, before, limit } = query;
  const resource = logResource(cluster);
  const seesAll = callerMay(caller, 'read', resource);
  if (!seesAll && user !== undefined && !namesOf(user).includes(caller.name))
    throw new KuafuError('PermissionDenied', `${caller.name} may read only their own audit records; others need ${resource}:read`, {
      details: { operation: 'read', resource },
    });
  const whose = seesAll ? (user === undefined ? undefined : ofUser(user)) : ofCaller(caller);
  const found = await db
    .select()
    .from(records)
    .where(
      and(
        // The first condition follows from the second, and lets Postgres use the index.
        gte(records.at, new Date(sinceMs - WINDOW_MS)),
        gte(records.lastAt, new Date(sinceMs)),
        before && sql`(${records.at}, ${records.id}) < (${new Date(before.atMs).toISOString()}, ${before.id})`,
        onlyRefused ? ne(records.outcome, 'allowed') : undefined,
        // A loss without a key may concern anybody.
        whose && or(whose, and(eq(records.outcome, 'lost'), eq(records.key, ''))),
      ),
    )
    .orderBy(desc(records.at), desc(records.id))
    .limit(limit);
  // A reason can name what the caller may not see, such as the path of a file that was requested by its id.
  return found.map(({ at, lastAt, budget: _, ...record }) => ({
    ...record,
    atMs: at.getTime(),
    lastAtMs: lastAt.getTime(),
    reason: seesAll ? record.reason : '',
  }));
}

const namesOf = (user: string): string[] => [user, `user/${user}`, `access-key/${user}`];

const ofUser = (user: string): SQL =>
  or(inArray(records.user, namesOf(user)), inArray(records.owner, namesOf(user)), eq(records.key, user))!;

/** A delegated key may have the name of its delegator, so it sees only what it has done itself. */
const ofCaller = ({ name, key, isDelegated }: Caller): SQL =>
  isDelegated ? eq(records.key, key) : or(eq(records.user, name), eq(records.owner, name))!;
