import { and, eq, isNull } from 'drizzle-orm';
import type { AccessKey } from '../../services/access-keys/contract.ts';
import { accessKeys } from '../../services/access-keys/tables.ts';
import { openDatabase } from '../../services/base/database.ts';

type Rights = AccessKey['capabilities'];

/**
 * Gives an access key more rights and keeps its id and secret, which clients already use. No service offers this, so it is done in the database. A
 * key that does not have exactly the rights `before` was narrowed on purpose, and is left unchanged.
 */
export async function widenAccessKey(databaseUrl: string, accessKeyId: string, before: Rights, after: Rights): Promise<void> {
  const { db, close } = openDatabase(databaseUrl, { connectionsMax: 1 });
  try {
    await db
      .update(accessKeys)
      .set({ capabilities: after })
      .where(and(eq(accessKeys.id, accessKeyId), eq(accessKeys.capabilities, before), isNull(accessKeys.revokedAt)));
  } finally {
    await close();
  }
}
