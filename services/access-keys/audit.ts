import { sql } from 'drizzle-orm';
import type { Actor } from '../audit/contract.ts';
import type { Queryable } from '../base/database.ts';
import { isAccessKeyId } from './secret.ts';
import { accessKeys } from './tables.ts';
import { parentOf } from './temporary-key.ts';

/** A client in the audit log. A temporary key counts as its parent. Text that is no key id is dropped, because it may be a misplaced secret. */
export function accessKeyActor(accessKeyId: string | undefined, address: string | undefined): Actor {
  const id = accessKeyId && (parentOf(accessKeyId) ?? accessKeyId);
  return { key: id && isAccessKeyId(id) ? id : undefined, address };
}

/** The names and owners of access keys by id, also of revoked ones. */
export async function namesOfKeys(db: Queryable, ids: readonly string[]): Promise<Map<string, { name: string; owner: string | null }>> {
  if (ids.length === 0) return new Map();
  const { id, name, owner } = accessKeys;
  const found = await db
    .select({ id, name, owner })
    .from(accessKeys)
    .where(sql`${id} in (select json_array_elements_text(${JSON.stringify(ids)}::text::json))`);
  return new Map(found.map((key) => [key.id, key]));
}
