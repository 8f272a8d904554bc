import { timingSafeEqual } from 'node:crypto';
import { desc, eq, sql } from 'drizzle-orm';
import { inTransaction, type Queryable } from '../../base/database.ts';
import { ignoreCodes } from '../../base/errors.ts';
import { formatCapability, isNarrower } from '../../zhongkui/client.ts';
import { checkRights } from '../check-rights.ts';
import { type AccessKey, AccessKeyError, type KeyOwner, type KeyPair } from '../contract.ts';
import { assertMayGive, assertMayManageKey, mayManageKey } from '../permission.ts';
import { lockKey, toAccessKey } from '../read-key.ts';
import { newAccessKeyId, secretOf } from '../secret.ts';
import { accessKeys } from '../tables.ts';
import type { Caller, KeysContext } from './context.ts';

/** Lists the access keys that the caller may revoke, newest first. */
export async function keys(
  { db }: KeysContext,
  _request: object,
  caller: Caller,
): Promise<{ keys: AccessKey[]; revocableBy: Record<string, string[]> }> {
  const all = await db.select().from(accessKeys).orderBy(desc(accessKeys.createdAt), accessKeys.id);
  const rows = all.filter((row) => mayManageKey(caller, toAccessKey(row)));
  return { keys: rows.map(toAccessKey), revocableBy: Object.fromEntries(rows.map((row) => [row.id, [...(row.revocableBy ?? [])]])) };
}

/** For operations that can be a part of the caller's transaction. */
type TransactionContext = Omit<KeysContext, 'db'> & { readonly db: Queryable };

const NAME = /^[\w.@-]{1,64}$/;

/**
 * Creates an access key, and returns its id and secret. It ends when the caller's key is revoked, or that of `owner`, whom only an administrator
 * may name. Errors: InvalidName, InvalidRights, PermissionDenied.
 */
export async function createKey(
  context: TransactionContext,
  { name, capabilities, owner }: Pick<AccessKey, 'name' | 'capabilities'> & { owner?: KeyOwner | undefined },
  caller: Caller,
): Promise<KeyPair> {
  if (!NAME.test(name)) throw new AccessKeyError('InvalidName', `${name} is not a key name: use 1 to 64 letters, digits and . _ @ -`);
  checkRights(capabilities, context.cluster);
  assertMayGive(caller, capabilities);
  if (owner) assertMayGive(caller, [{ resource: `zhongkui://${context.cluster}/`, operations: ['admin'] }]);
  const id = newAccessKeyId();
  const origin = caller.revocableBy && {
    owner: owner?.name ?? caller.from ?? caller.name,
    revocableBy: [...caller.revocableBy, ...(owner ? [owner.key] : [])],
  };
  await context.db.insert(accessKeys).values({ id, name, capabilities, ...origin });
  context.log.info({ accessKeyId: id, name, by: caller.name }, 'access_key.created');
  return { accessKeyId: id, secretAccessKey: secretOf(id, context.clusterKey()) };
}

/**
 * Reduces a key's rights. `revokeGrants` runs in the same transaction, and removes the permissions that the key has from other sources. Errors:
 * UnknownAccessKey, InvalidRights, PermissionDenied.
 */
export async function narrowKey(
  context: KeysContext,
  { accessKeyId, capabilities }: Pick<AccessKey, 'accessKeyId' | 'capabilities'>,
  caller: Caller,
  revokeGrants: (tx: Queryable) => Promise<unknown>,
): Promise<Record<string, never>> {
  checkRights(capabilities, context.cluster);
  await inTransaction(context.db, async (tx) => {
    const key = await lockKey(tx, accessKeyId);
    assertMayManageKey(caller, key);
    const wider = capabilities.find((capability) => !isNarrower(capability, key.capabilities));
    if (wider)
      throw new AccessKeyError('InvalidRights', `${accessKeyId} does not have ${formatCapability(wider)}, and can only get fewer rights`);
    await tx.update(accessKeys).set({ capabilities }).where(eq(accessKeys.id, accessKeyId));
    await revokeGrants(tx);
  });
  context.log.info({ accessKeyId, by: caller.name }, 'access_key.narrowed');
  return {};
}

/** Errors: UnknownAccessKey, PermissionDenied. */
export async function revokeKey(
  { db, log }: KeysContext,
  { accessKeyId }: Pick<AccessKey, 'accessKeyId'>,
  caller: Caller,
): Promise<Record<string, never>> {
  await inTransaction(db, async (tx) => {
    assertMayManageKey(caller, await lockKey(tx, accessKeyId));
    await tx.update(accessKeys).set({ revokedAt: sql`now()` }).where(eq(accessKeys.id, accessKeyId));
  });
  log.info({ accessKeyId, by: caller.name }, 'access_key.revoked');
  return {};
}

export async function checkKey(
  { db, clusterKey }: TransactionContext,
  { accessKeyId, secretAccessKey }: KeyPair,
): Promise<{ works: boolean }> {
  const given = Buffer.from(secretAccessKey);
  const expected = Buffer.from(secretOf(accessKeyId, clusterKey()));
  if (given.length !== expected.length || !timingSafeEqual(given, expected)) return { works: false };
  return { works: (await lockKey(db, accessKeyId).then(() => true, ignoreCodes('UnknownAccessKey'))) ?? false };
}
