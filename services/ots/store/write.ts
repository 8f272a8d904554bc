/**
 * All item writes, with group commit: one transaction serves many requests. It locks and reads all their items, lets each request decide in turn, and
 * stores the result. A rejected request changes nothing, and does not affect the others.
 *
 * Locks are always taken in the same order: tables, items, usage, streams, each by key. So writers never deadlock.
 */
import { sql } from 'drizzle-orm';
import { type Database, inTransaction, type Queryable, rows } from '../../base/database.ts';
import { faultPoint } from '../../base/fault-points.ts';
import { type Item, OtsError } from '../contract.ts';
import { notFound } from '../core/errors.ts';
import { recordOf, type StreamRecord } from '../core/stream-record.ts';
import type { Table } from '../core/table.ts';
import { isSameItem, itemBytes } from '../core/value.ts';
import { lockTablesShared } from './catalogue.ts';
import { intArray, textArray } from './columns.ts';
import { addEntries, addUsage, type IndexEntry, indexEntryOf, removeEntries } from './entries.ts';
import { type ItemAddress, idOf } from './keys.ts';
import { appendRecords } from './streams.ts';

export type MaybeItem = Item | undefined;

/** An atomic change of one or more items. */
export interface Write {
  /** Must be distinct. */
  readonly addresses: readonly ItemAddress[];
  /** Maps the current item at each address to the new one. May run more than once. Throw an OtsError to reject the write. */
  decide(before: readonly MaybeItem[], tables: readonly Table[]): readonly MaybeItem[];
  /** Marks a removal by TTL in the stream record. */
  readonly isExpiry?: true;
}

export interface WriteResult {
  readonly before: readonly MaybeItem[];
  readonly after: readonly MaybeItem[];
}

/** A locked item: its stored value, and its value after the requests applied so far. */
interface LockedItem extends ItemAddress {
  readonly stored: MaybeItem;
  readonly storedBytes: number;
  current: MaybeItem;
}

const columnsOf = (addresses: readonly ItemAddress[]) =>
  sql`${intArray(addresses.map(({ tableId }) => tableId))}, ${textArray(addresses.map(({ key }) => key))}`;

/** The commit was sent, but no answer came. */
export class UnknownOutcome extends Error {
  override readonly name = 'UnknownOutcome';

  constructor(cause: unknown) {
    super('The connection to the database was lost. The write may or may not have been made.', { cause });
  }
}

/** After any error but UnknownOutcome, nothing has changed. @returns the result of each write, or why it was rejected */
export async function writeAll(db: Database, writes: readonly Write[]): Promise<(WriteResult | OtsError)[]> {
  let isCommitting = false;
  const results = await inTransaction(db, async (tx) => {
    isCommitting = false;
    const written = await writeInTransaction(tx, writes);
    isCommitting = true;
    return written;
  }).catch((error) => {
    throw isCommitting ? new UnknownOutcome(error) : error;
  });
  faultPoint('ots.write.committed');
  return results;
}

/** Like `writeAll`, in the caller's transaction, which must not lock items or usage in any other way. */
export async function writeInTransaction(tx: Queryable, writes: readonly Write[]): Promise<(WriteResult | OtsError)[]> {
  const addresses = writes.flatMap((write) => write.addresses);
  const tables = await lockTablesShared(
    tx,
    addresses.map(({ tableId }) => tableId),
  );
  const locked = await lockItems(tx, addresses);
  const records: { tableId: number; record: StreamRecord }[] = [];
  const apply = ({ addresses, decide, isExpiry }: Write): WriteResult => {
    if (addresses.some(({ tableId }) => !tables.has(tableId))) throw notFound();
    const targets = addresses.map((address) => locked.get(idOf(address))!);
    const before = targets.map(({ current }) => current);
    const after = decide(
      before,
      addresses.map(({ tableId }) => tables.get(tableId)!),
    );
    for (const [i, each] of targets.entries()) {
      if (isSameItem(before[i], after[i])) continue;
      each.current = after[i];
      const table = tables.get(each.tableId)!;
      if (table.stream) records.push({ tableId: table.id, record: { ...recordOf(table, table.stream, before[i], after[i]), isExpiry } });
    }
    return { before, after };
  };
  const results = writes.map((write) => {
    try {
      return apply(write);
    } catch (error) {
      if (error instanceof OtsError) return error;
      throw error;
    }
  });
  await storeItems(tx, [...locked.values()], tables);
  await appendRecords(tx, records);
  return results;
}

/**
 * Locks the items. A missing item gets an empty placeholder row, which is never committed, so that the primary key decides who creates it. For an
 * existing row, the no-op update locks it and returns its newest state.
 */
async function lockItems(tx: Queryable, addresses: readonly ItemAddress[]): Promise<Map<string, LockedItem>> {
  const sorted = [...new Map(addresses.map((address) => [idOf(address), address]))]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, address]) => address);
  const found = await rows<ItemAddress & { item: string; bytes: number }>(
    tx,
    sql`insert into ots.items as old (table_id, key, item, bytes)
        select table_id, decode(key, 'hex'), '', 0 from unnest(${columnsOf(sorted)}) as u(table_id, key)
        on conflict (table_id, key) do update set bytes = old.bytes
        returning table_id as "tableId", encode(key, 'hex') as key, item, bytes`,
  );
  return new Map(
    found.map(({ tableId, key, item, bytes }) => {
      const stored = item === '' ? undefined : (JSON.parse(item) as Item);
      return [idOf({ tableId, key }), { tableId, key, stored, storedBytes: bytes, current: stored }];
    }),
  );
}

async function storeItems(tx: Queryable, locked: readonly LockedItem[], tables: ReadonlyMap<number, Table>): Promise<void> {
  const changed = locked.filter(({ stored, current }) => stored !== current).map((each) => ({ ...each, bytes: itemBytes(each.current) }));
  const [kept, absent] = [changed.filter(({ current }) => current), locked.filter(({ current }) => !current)];
  if (kept.length > 0)
    await tx.execute(
      sql`update ots.items i set item = u.item, bytes = u.bytes
          from unnest(${columnsOf(kept)}, ${textArray(kept.map(({ current }) => JSON.stringify(current)))}, ${intArray(kept.map(({ bytes }) => bytes))})
            as u(table_id, key, item, bytes)
          where i.table_id = u.table_id and i.key = decode(u.key, 'hex')`,
    );
  if (absent.length > 0)
    await tx.execute(
      sql`delete from ots.items i using unnest(${columnsOf(absent)}) as u(table_id, key) where i.table_id = u.table_id and i.key = decode(u.key, 'hex')`,
    );
  faultPoint('ots.write.items-stored');
  const [removed, added]: [IndexEntry[], IndexEntry[]] = [[], []];
  for (const { tableId, key, stored, current } of changed) {
    const table = tables.get(tableId)!;
    for (const index of table.indexes) {
      const [oldEntry, newEntry] = [indexEntryOf(table, index, key, stored), indexEntryOf(table, index, key, current)];
      if (oldEntry?.key === newEntry?.key && oldEntry?.bytes === newEntry?.bytes) continue;
      if (oldEntry) removed.push(oldEntry);
      if (newEntry) added.push(newEntry);
    }
  }
  const itemDeltas = changed.map(({ tableId, stored, storedBytes, current, bytes }) => ({
    tableId,
    indexId: 0,
    items: Number(current !== undefined) - Number(stored !== undefined),
    bytes: bytes - storedBytes,
  }));
  await addUsage(tx, [...itemDeltas, ...(await removeEntries(tx, removed)), ...(await addEntries(tx, added))]);
}
