import { sql } from 'drizzle-orm';
import { namesOfKeys } from '../../access-keys/client.ts';
import type { Queryable } from '../../base/database.ts';
import type { AuditRecord } from '../contract.ts';
import { budgetOf } from '../core/budget.ts';
import { auditRecords } from '../tables.ts';

/** Stores records, or raises their counts. `server` is the identity of the sender. */
export async function append(db: Queryable, records: readonly AuditRecord[], server: string): Promise<void> {
  const names = await namesOfKeys(
    db,
    records.filter(({ user, key }) => user === '' && key !== '').map(({ key }) => key),
  );
  const rows = records.map((record) => {
    const named = names.get(record.key);
    return {
      ...record,
      ...(named && { user: `access-key/${named.name}`, owner: named.owner ?? '' }),
      at: new Date(record.atMs),
      last_at: new Date(record.lastAtMs),
      server,
      budget: budgetOf(record),
    };
  });
  // One parameter for all rows, so that batches of any size share a prepared statement.
  await db.execute(sql`
    insert into ${auditRecords} as stored select * from json_populate_recordset(null::${auditRecords}, ${JSON.stringify(rows)}::text::json)
    on conflict (id) do update set count = excluded.count, last_at = excluded.last_at where excluded.count > stored.count`);
}
