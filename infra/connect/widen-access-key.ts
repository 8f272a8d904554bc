import { and, eq, isNull } from 'drizzle-orm';
import type { AccessKey } from '../../services/access-keys/contract.ts';
import { accessKeys } from '../../services/access-keys/tables.ts';
import { openDatabase } from '../../services/base/database.ts';

type Rights = AccessKey['capabilities'];

/**
 * Changes an access key's rights from `before` to `after`, keeping the id and secret that clients already use. No service offers this, so it is done
 * in the database. A key whose rights differ from `before` was narrowed on purpose, and is left unchanged.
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
