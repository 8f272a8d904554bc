/** Finds and removes the OTS items whose TTL has passed, through a hidden index on their expiry time. */
import type { Database, Queryable } from '../../base/database.ts';
import type { Item } from '../contract.ts';
import { expiryIndex, type Table } from '../core/table.ts';
import { attribute, itemBytes } from '../core/value.ts';
import { addressOf, rangeOf } from './keys.ts';
import { type FoundItem, readRange } from './read.ts';
import { type MaybeItem, type Write, writeAll } from './write.ts';

/** As in DynamoDB, an older expiry time is treated as a mistake, such as a duration or 0, and its item stays. */
const AGE_S_MAX = 5 * 365 * 86_400;

/** Up to `limit` expired items, oldest first. */
export async function findExpired(db: Queryable, table: Table, nowMs: number, limit: number): Promise<FoundItem[]> {
  const index = expiryIndex(table);
  if (!index) return [];
  const nowS = Math.floor(nowMs / 1_000);
  const values = [nowS - AGE_S_MAX, nowS].map((seconds) => ({ N: String(seconds) }));
  const range = rangeOf({ partition: [], sort: [{ name: index.sort[0]!.name, operator: 'BETWEEN', values }] });
  return (await readRange(db, { tableId: table.id, indexId: index.id, range, limit })).found;
}

/** Removes up to `limit` expired items. @returns what was removed, or undefined if nothing was due */
export async function expire(
  db: Database,
  table: Table,
  nowMs: number,
  limit: number,
): Promise<{ items: number; bytes: number } | undefined> {
  const found = await findExpired(db, table, nowMs, limit);
  if (found.length === 0) return undefined;
  const index = expiryIndex(table)!;
  const timeOf = (item: MaybeItem): string | undefined => attribute(item, index.sort[0]!.name)?.N;
  const write: Write = {
    addresses: found.map(({ item }) => addressOf(table, item)),
    // Maps the stored items to their new values; undefined deletes one. An expiry time or the TTL setting may have changed, so check again.
    decide: (before, [now]) =>
      before.map((item, i) => (expiryIndex(now!)?.id === index.id && timeOf(item) === timeOf(found[i]!.item) ? undefined : item)),
    isExpiry: true,
  };
  const [written] = await writeAll(db, [write]);
  if (!written || written instanceof Error) return undefined; // the table was deleted
  const removed = written.before.filter((item, i): item is Item => item !== undefined && !written.after[i]);
  return { items: removed.length, bytes: removed.reduce((sum, item) => sum + itemBytes(item), 0) };
}
