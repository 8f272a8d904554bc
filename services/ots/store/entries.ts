/** Writes the entries of secondary indexes, and the counters of items and bytes in the Postgres table `ots.usage`. */
import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../base/database.ts';
import type { Item } from '../contract.ts';
import { type Index, projectToIndex, type Table } from '../core/table.ts';
import { itemBytes } from '../core/value.ts';
import { intArray, textArray } from './columns.ts';
import { entryKey } from './keys.ts';

export interface IndexEntry {
  readonly tableId: number;
  readonly indexId: number;
  readonly key: string;
  readonly itemKey: string;
  readonly bytes: number;
}

/** A change in the item count and size of a table (index 0) or an index. */
export interface UsageDelta {
  readonly tableId: number;
  readonly indexId: number;
  readonly items: number;
  readonly bytes: number;
}

/** Each counter in `usage` is spread over this many rows (slots). More reduce lock contention between writers, but slow down reads. */
const SLOTS = 16;

export function indexEntryOf(table: Table, index: Index, itemKey: string, item: Item | undefined): IndexEntry | undefined {
  const projected = projectToIndex(index, table, item);
  return (
    projected && { tableId: table.id, indexId: index.id, key: entryKey(index, projected, itemKey), itemKey, bytes: itemBytes(projected) }
  );
}

const keyColumns = (entries: readonly IndexEntry[]) =>
  sql`${intArray(entries.map(({ tableId }) => tableId))}, ${intArray(entries.map(({ indexId }) => indexId))}, ${textArray(entries.map(({ key }) => key))}`;

/** An index that is backfilling may lack an entry, or have it already. So this and `addEntries` count only the rows that they change. */
export async function removeEntries(tx: Queryable, entries: readonly IndexEntry[]): Promise<UsageDelta[]> {
  if (entries.length === 0) return [];
  return rows<UsageDelta>(
    tx,
    sql`delete from ots.entries e using unnest(${keyColumns(entries)}) as u(table_id, index_id, key)
        where e.table_id = u.table_id and e.index_id = u.index_id and e.key = decode(u.key, 'hex')
        returning e.table_id as "tableId", e.index_id as "indexId", -1 as items, -e.bytes as bytes`,
  );
}

export async function addEntries(tx: Queryable, entries: readonly IndexEntry[]): Promise<UsageDelta[]> {
  if (entries.length === 0) return [];
  return rows<UsageDelta>(
    tx,
    sql`insert into ots.entries (table_id, index_id, key, item_key, bytes)
        select table_id, index_id, decode(key, 'hex'), decode(item_key, 'hex'), bytes
        from unnest(${keyColumns(entries)}, ${textArray(entries.map(({ itemKey }) => itemKey))}, ${intArray(entries.map(({ bytes }) => bytes))})
          as u(table_id, index_id, key, item_key, bytes)
        on conflict do nothing
        returning table_id as "tableId", index_id as "indexId", 1 as items, bytes`,
  );
}

export async function addUsage(tx: Queryable, all: readonly UsageDelta[]): Promise<void> {
  const deltas = all.filter(({ items, bytes }) => items !== 0 || bytes !== 0);
  if (deltas.length === 0) return;
  const column = (name: keyof UsageDelta) => intArray(deltas.map((delta) => delta[name]));
  await tx.execute(
    sql`insert into ots.usage as old (table_id, index_id, slot, items, bytes)
        select table_id, index_id, ${Math.floor(Math.random() * SLOTS)}::smallint, sum(items), sum(bytes)
        from unnest(${column('tableId')}, ${column('indexId')}, ${column('items')}, ${column('bytes')}) as u(table_id, index_id, items, bytes)
        group by 1, 2 order by 1, 2
        on conflict (table_id, index_id, slot) do update set items = old.items + excluded.items, bytes = old.bytes + excluded.bytes`,
  );
}
