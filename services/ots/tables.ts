import { sql } from 'drizzle-orm';
import { customType, integer, pgSchema, primaryKey, serial, smallint, text, unique, uniqueIndex } from 'drizzle-orm/pg-core';
import { count, time } from '../base/sql-columns.ts';

/**
 * The Postgres tables of OTS. Items and definitions are JSON in `text`, because `jsonb` cannot hold NUL. Invariants:
 *
 * 1. An item, its index entries, its stream record and `usage` change in one transaction, which has locked the item.
 * 2. That transaction holds its table's shared lock (store/catalogue.ts); a definition change takes it exclusively. So a writer sees every index.
 * 3. Each entry matches the current state of its item. A backfilled index has an entry for every item that has its key.
 * 4. The sum of `usage` over its slots is the count and size of the items (index 0), or of an index's entries.
 * 5. A stream has all records after the sequence number `trimmed` and up to `last`. Sequence numbers increase in commit order.
 * 6. A deleted table or index is listed in `leftovers` until all its items or entries are removed.
 */
export const ots = pgSchema('ots');

const bytes = customType<{ data: Buffer }>({ dataType: () => 'bytea' });
const indexColumns = () => ({ tableId: integer('table_id').notNull(), indexId: integer('index_id').notNull() });

export const tables = ots.table('tables', {
  id: serial('id').primaryKey(),
  name: text('name').notNull().unique(),
  /** A `Definition` of core/table.ts. */
  definition: text('definition').notNull(),
});

/** The items of all tables. store/keys.ts describes how `key` is encoded. */
export const items = ots.table(
  'items',
  { tableId: integer('table_id').notNull(), key: bytes('key').notNull(), item: text('item').notNull(), bytes: integer('bytes').notNull() },
  (table) => [primaryKey({ columns: [table.tableId, table.key] })],
);

/** Entries of secondary indexes. They only point to their items; `bytes` is the size of the projected item. */
export const entries = ots.table(
  'entries',
  { ...indexColumns(), key: bytes('key').notNull(), itemKey: bytes('item_key').notNull(), bytes: integer('bytes').notNull() },
  (table) => [primaryKey({ columns: [table.tableId, table.indexId, table.key] })],
);

/** Sharded counters: each transaction adds to one of several slots, so that writers rarely wait for each other. */
export const usage = ots.table(
  'usage',
  { ...indexColumns(), slot: smallint('slot').notNull(), items: count('items').notNull(), bytes: count('bytes').notNull() },
  (table) => [primaryKey({ columns: [table.tableId, table.indexId, table.slot] })],
);

export const leftovers = ots.table('leftovers', indexColumns(), (table) => [primaryKey({ columns: [table.tableId, table.indexId] })]);

/** A stream can be read for a day after it has ended, even if its table was deleted. */
export const streams = ots.table(
  'streams',
  {
    id: serial('id').primaryKey(),
    tableId: integer('table_id').notNull(),
    tableName: text('table_name').notNull(),
    label: text('label').notNull(),
    view: text('view').notNull(),
    /** A `KeySchema` of core/table.ts. */
    keys: text('keys').notNull(),
    last: count('last').notNull().default(0),
    trimmed: count('trimmed').notNull().default(0),
    endedAt: time('ended_at'),
  },
  (table) => [
    unique().on(table.tableName, table.label),
    uniqueIndex('streams_open').on(table.tableId).where(sql`${table.endedAt} is null`),
  ],
);

export const records = ots.table(
  'records',
  {
    streamId: integer('stream_id').notNull(),
    sequence: count('sequence').notNull(),
    createdAt: time('created_at').notNull().defaultNow(),
    /** A `StreamRecord` of core/stream-record.ts. */
    record: text('record').notNull(),
  },
  (table) => [primaryKey({ columns: [table.streamId, table.sequence] })],
);

/** Rate limits of tables and access keys: reads and writes per second, on each frontend. Null means unlimited. */
export const limits = ots.table(
  'limits',
  {
    kind: text('kind', { enum: ['table', 'key'] }).notNull(),
    name: text('name').notNull(),
    reads: integer('reads'),
    writes: integer('writes'),
  },
  (table) => [primaryKey({ columns: [table.kind, table.name] })],
);

/** Exports, imports and restores. Each unfinished one has a workflow. */
export const tasks = ots.table('tasks', {
  id: text('id').primaryKey(),
  kind: text('kind', { enum: ['export', 'import', 'restore'] }).notNull(),
  /** JSON with the request and the progress. Each kind has its own fields. */
  state: text('state').notNull(),
  createdAt: time('created_at').notNull().defaultNow(),
  endedAt: time('ended_at'),
  /** Why the task failed, if it did. */
  failure: text('failure'),
});
