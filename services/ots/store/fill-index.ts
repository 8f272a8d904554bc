import { sql } from 'drizzle-orm';
import { type Database, inTransaction, rows } from '../../base/database.ts';
import { lockTablesShared } from './catalogue.ts';
import { hexToBytea } from './columns.ts';
import { addEntries, addUsage, indexEntryOf } from './entries.ts';

export interface BackfillBatch {
  readonly items: number;
  readonly bytes: number;
  /** The key of the last item; undefined if no item was left, or the index was deleted. */
  readonly last?: string | undefined;
}

/** Backfills a new index with the next items after the key `after`. Writes to those items wait meanwhile, so no index entry is stale. */
export function fillIndex(db: Database, tableId: number, indexId: number, after: string, limit: number): Promise<BackfillBatch> {
  return inTransaction(db, async (tx) => {
    const table = (await lockTablesShared(tx, [tableId])).get(tableId);
    const index = table?.indexes.find(({ id }) => id === indexId);
    if (!table || !index) return { items: 0, bytes: 0 };
    const found = await rows<{ hex: string; item: string; bytes: number }>(
      tx,
      sql`select encode(key, 'hex') as hex, item, bytes from ots.items
          where table_id = ${tableId} and key > ${hexToBytea(after)} order by key limit ${limit} for share`,
    );
    const entries = found.flatMap(({ hex, item }) => indexEntryOf(table, index, hex, JSON.parse(item)) ?? []);
    await addUsage(tx, await addEntries(tx, entries));
    return { items: found.length, bytes: found.reduce((sum, { bytes }) => sum + bytes, 0), last: found.at(-1)?.hex };
  });
}
