import { and, eq, sql } from 'drizzle-orm';
import type { Caller } from '../../kuafu/guard-contract.ts';
import { checkRights } from '../check-rights.ts';
import type { OwnerGrant } from '../contract.ts';
import { keyOfOwner } from '../find-key.ts';
import { assertMayGive } from '../permission.ts';
import { accessKeys } from '../tables.ts';
import type { KeysContext } from './context.ts';

/** Replaces the rights of the access key that was made with a member's key, if there is one. Errors: InvalidRights, PermissionDenied. */
export async function grantToOwner(
  { db, cluster, log }: KeysContext,
  { owner, capabilities }: OwnerGrant,
  caller: Caller,
): Promise<{ accessKeyId?: string }> {
  checkRights(capabilities, cluster);
  assertMayGive(caller, capabilities);
  const id = await keyOfOwner(db, owner.name.replace(/^user\//, ''));
  if (id === undefined) return {};
  const [changed] = await db
    .update(accessKeys)
    .set({ capabilities })
    .where(and(eq(accessKeys.id, id), sql`${accessKeys.revocableBy} ? ${owner.key}`))
    .returning({ accessKeyId: accessKeys.id });
  if (changed) log.info({ ...changed, by: caller.name }, 'access_key.granted');
  return changed ?? {};
}
