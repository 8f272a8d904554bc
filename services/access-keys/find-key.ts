import { and, count, eq, isNotNull, isNull } from 'drizzle-orm';
import { type Clock, systemClock } from '../base/clock.ts';
import type { Queryable } from '../base/database.ts';
import type { Capability } from '../zhongkui/contract.ts';
import type { RevocationList } from '../zhongkui/revocations-contract.ts';
import type { ClusterKey } from './cluster-key.ts';
import { secretOf } from './secret.ts';
import { accessKeys } from './tables.ts';
import { parentOf, temporaryHolder } from './temporary-key.ts';

/** The identity and rights behind an access key (the id and secret with which an S3, DynamoDB or SQL client authenticates). */
export interface KeyHolder {
  readonly accessKeyId: string;
  readonly name: string;
  readonly capabilities: readonly Capability[];
  /** The identity that made the key, or for which it was made. */
  readonly owner?: string | undefined;
}
type Found = (KeyHolder & { readonly secret: string }) | undefined;
export type FindKey = (accessKeyId: string) => Promise<Found>;
export type FindRights = (accessKeyId: string) => Promise<KeyHolder | undefined>;

/** TTL of the key cache: new requests notice a revocation within this time. With the interval of key-watch.ts, it stays below the promised 5 s. */
export const KEY_CACHE_TTL_MS = 3_000;
/** Maximum number of cache entries. Unknown ids are cached too, so this bounds the memory that requests with random ids can take. */
const CACHE_ENTRIES_MAX = 10_000;

interface CacheEntry {
  readonly found: Promise<KeyHolder | undefined>;
  readonly untilMs: number;
}

/** Creates the lookup of access keys by id, with a short-lived cache in front of the database. */
export function createFindKey(
  db: Queryable,
  clusterKey: ClusterKey,
  clock: Pick<Clock, 'monotonicMs' | 'nowMs'> = systemClock,
  revocations?: RevocationList,
): FindKey {
  const cache = new Map<string, CacheEntry>();
  const findStored: FindRights = (accessKeyId) => {
    const nowMs = clock.monotonicMs();
    const cached = cache.get(accessKeyId);
    if (cached && nowMs < cached.untilMs) return cached.found;
    if (cache.size >= CACHE_ENTRIES_MAX) cache.clear();
    const found = findRights(db, accessKeyId, revocations);
    cache.set(accessKeyId, { found, untilMs: nowMs + KEY_CACHE_TTL_MS });
    found.catch(() => cache.delete(accessKeyId));
    return found;
  };
  return async (id) => {
    const parentId = parentOf(id);
    const stored = await findStored(parentId ?? id);
    if (!stored) return undefined;
    const found = { ...stored, secret: secretOf(stored.accessKeyId, clusterKey()) };
    return parentId === undefined ? found : temporaryHolder(id, found, clock.nowMs());
  };
}

/** Looks up a key that is not revoked, without a cache. */
export async function findRights(
  db: Queryable,
  accessKeyId: string,
  revocations: RevocationList | undefined,
): Promise<KeyHolder | undefined> {
  const { id, name, capabilities, owner, revokedAt, revocableBy } = accessKeys;
  const [row] = await db
    .select({ name, capabilities, owner, revocableBy })
    .from(accessKeys)
    .where(and(eq(id, accessKeyId), isNull(revokedAt)));
  // The role `oss` copies revocations into the table, but it may be down.
  if (!row || revocations?.check(row.revocableBy ?? []).isRevoked) return undefined;
  const current = row.capabilities.flatMap(({ untilMs = Number.POSITIVE_INFINITY, ...right }) => (Date.now() < untilMs ? [right] : []));
  return { accessKeyId, name: row.name, capabilities: current, owner: row.owner ?? undefined };
}

/** The access key that was made for a user together with their own key. Those that they made themselves are younger. */
export async function keyOfOwner(db: Queryable, user: string): Promise<string | undefined> {
  const { id, name, owner, revokedAt, createdAt } = accessKeys;
  const isTheirs = and(eq(owner, `user/${user}`), eq(name, user), isNull(revokedAt));
  const [row] = await db.select({ id }).from(accessKeys).where(isTheirs).orderBy(createdAt).limit(1);
  return row?.id;
}

export async function countRevokedKeys(db: Queryable): Promise<number> {
  const [row] = await db.select({ count: count() }).from(accessKeys).where(isNotNull(accessKeys.revokedAt));
  return row!.count;
}
