/** OTS's table definitions in Postgres. Servers do not cache them, so a change takes effect everywhere at once. */
import { eq, gt, type SQL, sql } from 'drizzle-orm';
import { type Database, inTransaction, type Queryable, rows } from '../../base/database.ts';
import { OtsError } from '../contract.ts';
import type { Usage } from '../core/describe.ts';
import { notFound } from '../core/errors.ts';
import { type Definition, expiryIndexOn, type Table } from '../core/table.ts';
import { leftovers, limits, tables } from '../tables.ts';
import { intArray, textArray } from './columns.ts';
import { syncStream } from './streams.ts';

/** The first key of our advisory locks; the second is a table id. Arbitrary, but the same in every version. */
const LOCK_NAMESPACE = sql.raw('7203682');

/** The idempotency tokens of transactions are items of this hidden table. So they are locked, written and expired like all other items. */
export const TOKENS_TABLE: Table = {
  id: 0,
  name: 'tokens of transactions',
  uuid: '',
  createdAtMs: 0,
  partition: [{ name: 'token', type: 'S' }],
  sort: [],
  attributes: [],
  indexes: [{ ...expiryIndexOn('until', 1), isFilled: true }],
  lastIndexId: 1,
  tags: [],
  isProtected: true,
};

type Row = typeof tables.$inferSelect;

const toTable = ({ id, name, definition }: Row): Table => ({ ...(JSON.parse(definition) as Definition), id, name });

const toText = ({ id: _id, name: _name, ...definition }: Partial<Table>): string => JSON.stringify(definition);

export const noSuchTable = (name: string): OtsError => notFound(`Table: ${name} not found`);

export async function findTables(db: Queryable, names: readonly string[]): Promise<(Table | undefined)[]> {
  const found = await rows<Row>(db, sql`select id, name, definition from ots.tables where name = any(${textArray([...new Set(names)])})`);
  const byName = new Map(found.map((row) => [row.name, toTable(row)]));
  return names.map((name) => byName.get(name));
}

/** The tables whose names come after `after`, sorted by name. */
export async function listTables(db: Queryable, after = ''): Promise<Table[]> {
  const name = sql`${tables.name} collate "C"`;
  return (await db.select().from(tables).where(gt(name, after)).orderBy(name)).map(toTable);
}

/** Takes shared locks, so that these definitions cannot change until the transaction ends. @returns the tables that still exist */
export async function lockTablesShared(tx: Queryable, ids: readonly number[]): Promise<Map<number, Table>> {
  const sorted = intArray([...new Set(ids)].sort((a, b) => a - b));
  // Unlike a row lock, an advisory lock is fair: a stream of writers cannot starve a change of the definition.
  await tx.execute(sql`select pg_advisory_xact_lock_shared(${LOCK_NAMESPACE}, id) from unnest(${sorted}) as id`);
  const found = await rows<Row>(tx, sql`select id, name, definition from ots.tables where id = any(${sorted})`);
  return new Map([TOKENS_TABLE, ...found.map(toTable)].map((table) => [table.id, table]));
}

/** Call it in a transaction. Errors: ResourceInUseException. */
export async function insertTable(tx: Queryable, name: string, definition: Definition): Promise<Table> {
  const [row] = await tx
    .insert(tables)
    .values({ name, definition: toText(withIndexesFilled(definition)) })
    .onConflictDoNothing()
    .returning();
  if (!row) throw new OtsError('ResourceInUseException', `Table already exists: ${name}`);
  const table = toTable(row);
  await syncStream(tx, undefined, table);
  return table;
}

/**
 * Replaces a definition, with writers locked out. `change` may run repeatedly, and returns undefined to delete the table. The rows of deleted tables
 * and indexes (index 0 is the table itself) are queued for deletion in `leftovers`. Errors: ResourceNotFoundException.
 */
export function changeTable<Changed extends Table | undefined>(
  db: Database,
  { id, name }: Pick<Table, 'id' | 'name'>,
  change: (table: Table, tx: Queryable) => Changed | Promise<Changed>,
): Promise<Changed> {
  return inTransaction(db, async (tx) => {
    await tx.execute(sql`select pg_advisory_xact_lock(${LOCK_NAMESPACE}, ${id}::int)`);
    const [row] = await tx.select().from(tables).where(eq(tables.id, id));
    if (!row) throw noSuchTable(name);
    const before = toTable(row);
    const changed = await change(before, tx);
    const after = changed && !(await readUsage(tx, id)).get(0)?.items ? withIndexesFilled<Table>(changed) : changed;
    if (after)
      await tx
        .update(tables)
        .set({ definition: toText(after) })
        .where(eq(tables.id, id));
    else {
      await tx.delete(tables).where(eq(tables.id, id));
      await tx.delete(limits).where(sql`${limits.kind} = 'table' and ${limits.name} = ${name}`);
    }
    const idsOf = (table: Table | undefined): number[] => (table ? [0, ...table.indexes.map((index) => index.id)] : []);
    const deletedIds = idsOf(before).filter((indexId) => !idsOf(after).includes(indexId));
    if (deletedIds.length > 0) await tx.insert(leftovers).values(deletedIds.map((indexId) => ({ tableId: id, indexId })));
    await syncStream(tx, before, after);
    return after as Changed;
  });
}

/** Marks all indexes as backfilled, which is correct for an empty table. */
const withIndexesFilled = <T extends Definition>(table: T): T => ({
  ...table,
  indexes: table.indexes.map((index) => ({ ...index, isFilled: true })),
});

/** Item counts and sizes by index id; 0 is the table itself. */
export const readUsage = (db: Queryable, tableId: number) => sumUsage(db, sql`index_id`, sql`table_id = ${tableId}`);

/** Item counts and sizes of the rows of `ots.usage` that match `where`, by the column `by`. */
export async function sumUsage(db: Queryable, by: SQL, where: SQL): Promise<Map<number, Usage>> {
  const query = sql`select ${by} as id, sum(items)::bigint as items, sum(bytes)::bigint as bytes from ots.usage where ${where} group by 1`;
  const found = await rows<Usage & { id: number }>(db, query);
  return new Map(found.map(({ id, ...usage }) => [id, usage]));
}
