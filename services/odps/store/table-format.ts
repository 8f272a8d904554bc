import { sql } from 'drizzle-orm';
import type { Queryable } from '../../base/database.ts';
import { TABLE_FORMAT } from '../../base/deletion-vectors.ts';

/** Without this, a trigger stops the removal of old versions: an earlier release would take the data files of vectors for garbage. */
export async function declareFormat(tx: Queryable): Promise<void> {
  await tx.execute(sql`select set_config('feitian.table_format', ${String(TABLE_FORMAT)}, true)`);
}
