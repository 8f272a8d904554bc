/** Reads OTS items from Postgres. Each read is one statement, so it sees one snapshot, which includes every acknowledged write. */
import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../base/database.ts';
import type { Item } from '../contract.ts';
import { hexToBytea, intArray, textArray } from './columns.ts';
import { type ItemAddress, type Range, rangeAfter } from './keys.ts';

export async function readItems(db: Queryable, addresses: readonly ItemAddress[]): Promise<(Item | undefined)[]> {
  const found = await rows<{ item: string | null }>(
    db,
    sql`select (select item from ots.items i where i.table_id = u.table_id and i.key = decode(u.key, 'hex')) as item
        from unnest(${intArray(addresses.map(({ tableId }) => tableId))}, ${textArray(addresses.map(({ key }) => key))}) as u(table_id, key)`,
  );
  return found.map(({ item }) => (item === null ? undefined : JSON.parse(item)));
}

export interface RangeRequest {
  readonly tableId: number;
  /** @default the table itself */
  readonly indexId?: number | undefined;
  readonly range: Range;
  /** @default true */
  readonly isForward?: boolean;
  /** @default as many as one statement reads */
  readonly limit?: number;
}

export interface FoundItem {
  /** The key in the table or index that is read. */
  readonly key: string;
  readonly item: Item;
  readonly bytes: number;
}

/** Limits per statement. The first item that exceeds the byte limit is still returned. */
const [ROWS_MAX, BYTES_MAX] = [1_000, 2 ** 20];

/** Returns the first items of a range, with all attributes, and the `rest` of the range if that may have more items. */
export async function readRange(db: Queryable, request: RangeRequest): Promise<{ found: FoundItem[]; rest?: Range }> {
  const { tableId, indexId, range, isForward = true } = request;
  const limit = Math.min(request.limit ?? ROWS_MAX, ROWS_MAX);
  const order = sql.raw(isForward ? 'key' : 'key desc');
  const first = sql`key >= ${hexToBytea(range.from)} and key < ${hexToBytea(range.to)} order by ${order} limit ${limit}`;
  const source =
    indexId === undefined
      ? sql`select key, item, bytes from ots.items where table_id = ${tableId} and ${first}`
      : sql`select e.key, i.item, i.bytes
            from (select key, item_key from ots.entries where table_id = ${tableId} and index_id = ${indexId} and ${first}) e
            join ots.items i on i.table_id = ${tableId} and i.key = e.item_key`;
  // Postgres stores large items out of line (TOAST), and fetches only those that are returned.
  const all = await rows<{ hex: string; item: string | null; bytes: number }>(
    db,
    sql`select encode(key, 'hex') as hex, bytes, case when sum(bytes) over (order by ${order}) - bytes <= ${BYTES_MAX} then item end as item
        from (${source}) page order by ${order}`,
  );
  const found = all.flatMap(({ hex, item, bytes }) => (item === null ? [] : [{ key: hex, bytes, item: JSON.parse(item) as Item }]));
  const isEnd = all.length < limit && found.length === all.length;
  return isEnd ? { found } : { found, rest: rangeAfter(range, found.at(-1)!.key, isForward) };
}

/** All items of a range, in batches. They come from one snapshot only if `db` is a `repeatable read` transaction. */
export async function* readAll(db: Queryable, request: RangeRequest): AsyncIterable<FoundItem[]> {
  for (let range: Range | undefined = request.range; range; ) {
    const { found, rest }: { found: FoundItem[]; rest?: Range } = await readRange(db, { ...request, range });
    if (found.length > 0) yield found;
    range = rest;
  }
}

export async function bytesInRange(db: Queryable, tableId: number, { from, to }: Range): Promise<number> {
  const [row] = await rows<{ bytes: number }>(
    db,
    sql`select coalesce(sum(bytes), 0)::bigint as bytes from ots.items where table_id = ${tableId} and key >= ${hexToBytea(from)} and key < ${hexToBytea(to)}`,
  );
  return row!.bytes;
}
