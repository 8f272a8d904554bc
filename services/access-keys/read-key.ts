import { and, eq, isNull } from 'drizzle-orm';
import type { Queryable } from '../base/database.ts';
import { type AccessKey, AccessKeyError, accessKeySchema } from './contract.ts';
import { accessKeys } from './tables.ts';

type KeyRow = typeof accessKeys.$inferSelect;

export const toAccessKey = ({ id, name, capabilities, createdAt, revokedAt }: KeyRow): AccessKey =>
  accessKeySchema.parse({
    accessKeyId: id,
    name,
    capabilities,
    createdAtMs: createdAt.getTime(),
    ...(revokedAt ? { revokedAtMs: revokedAt.getTime() } : {}),
  });

/** Reads a key and locks its row against concurrent changes. Errors: UnknownAccessKey. */
export async function lockKey(tx: Queryable, accessKeyId: string): Promise<AccessKey> {
  const [row] = await tx
    .select()
    .from(accessKeys)
    .where(and(eq(accessKeys.id, accessKeyId), isNull(accessKeys.revokedAt)))
    .for('update');
  if (!row) throw new AccessKeyError('UnknownAccessKey', `there is no access key ${accessKeyId}`);
  return toAccessKey(row);
}
