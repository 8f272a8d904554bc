import { sql } from 'drizzle-orm';
import { bigserial, boolean, check, customType, foreignKey, index, integer, pgSchema, primaryKey, text, unique } from 'drizzle-orm/pg-core';
import { count, time } from '../base/sql-columns.ts';
import { LEDGER_KINDS } from './core/ledger.ts';
import { CHUNK_STATES, FILE_KINDS, FILE_STATES, INODE_TYPES } from './core/states.ts';

/**
 * Pangu's metadata. Invariants:
 *
 * 1. An inode is in the tree if following `parent` leads to the root. `parent` is null for the root, for a hidden file (being written with
 *    mode `w`; `target` says where it will appear), and for removed inodes (`deletedAt` is set).
 * 2. Names are unique within a directory, and ordered by their bytes.
 * 3. The tree has no cycles: directories are moved only under one advisory lock (see ops/rename.ts).
 * 4. A row with children cannot be deleted, and a child cannot be added to a deleted row: the foreign key prevents both races.
 * 5. A file's `size` is the sum of its chunks' `length`. A closed file's chunks are all sealed, and cover [0, size) without overlap.
 * 6. A chunk of a closed file has at least one row in `replicas`, except for an unreadable range that `feitian fs adopt` did not find.
 * 7. Each chunk file on a disk has a row in `replicas`, `copies` or `garbage`, from before it is created until after it is removed.
 * 8. A chunk is copied to one node at a time, and never to a node that has it or has yet to remove it.
 * 9. `files` and `bytes` of a quota are the number and total size of the files below its directory, in every state that a transaction can see.
 *    A file counts with `size` or `reserved`, whichever is larger. Triggers on `inodes` maintain this (master/tree/quotas.ts).
 */
export const pangu = pgSchema('pangu');

/** Names are ordered by bytes, whatever the locale of the database. */
const byteOrderedText = customType<{ data: string }>({ dataType: () => 'text collate "C"' });
const binary = customType<{ data: Uint8Array; driverData: Buffer }>({ dataType: () => 'bytea' });

export const inodes = pangu.table(
  'inodes',
  {
    /** Chosen by the caller, so that a repeated call does not create a second inode. */
    id: text('id').primaryKey(),
    parent: text('parent'),
    name: byteOrderedText('name').notNull(),
    type: text('type', { enum: INODE_TYPES }).notNull(),
    state: text('state', { enum: FILE_STATES }).notNull(),
    kind: text('kind', { enum: FILE_KINDS }).notNull().default('append'),
    size: count('size').notNull().default(0),
    /** The size up to which writers may extend a log or random-access file without asking a master. Null without a quota or a writer. */
    reserved: count('reserved'),
    chunkBytes: integer('chunk_bytes').notNull().default(0),
    replicas: integer('replicas').notNull().default(0),
    /** A write is acknowledged only when at least this many replicas have it. */
    minReplicas: integer('min_replicas').notNull().default(1),
    /** Fencing token of the writer's lease. It grows with each new writer and every write must carry it, so an old writer is refused. */
    epoch: count('epoch').notNull().default(0),
    /** The writer: the id of a client in Nuwa (client/lease), which exists as long as the client's session. Null if there is no writer. */
    writer: text('writer'),
    /** Set while a master closes the file for a failed writer (master/files/recover-file.ts). Until this time other masters leave it alone. */
    recoveryUntil: time('recovery_until'),
    /** The name of the identity that created it, or the name set with `chown`; empty if there was none. */
    owner: text('owner').notNull().default(''),
    createdAt: time('created_at').notNull().defaultNow(),
    modifiedAt: time('modified_at').notNull().defaultNow(),
    /** The hash of the bytes, as given by the file's creator. It is outdated once `epoch` has grown (core/file-version.ts). */
    digest: text('digest'),
    /** The path at which a hidden file appears when it is closed. */
    target: text('target'),
    /** When the inode was removed. A clone that is not published yet has a time in the future here (master/ops/random-clone.ts). */
    deletedAt: time('deleted_at'),
  },
  (table) => [
    foreignKey({ name: 'inodes_parent_fkey', columns: [table.parent], foreignColumns: [table.id] }),
    unique('inodes_parent_name_key').on(table.parent, table.name),
    index('inodes_deleted_at_index').on(table.deletedAt).where(sql`${table.deletedAt} is not null`),
    // Files that are open for writing, or were when their writer failed.
    index('inodes_writer_index').on(table.writer).where(sql`${table.writer} is not null`),
    // Finds the few random-access files, which masters scan every few seconds.
    index('inodes_random_index').on(table.id).where(sql`${table.kind} = 'random'`),
    check('inodes_kind_check', sql`${table.kind} in ('append', 'log', 'random')`),
    check('inodes_type_check', sql`${table.type} in ('file', 'directory')`),
    check('inodes_state_check', sql`${table.state} in ('open', 'closed')`),
    check('inodes_no_self_parent_check', sql`${table.parent} <> ${table.id}`),
  ],
);

export const chunks = pangu.table(
  'chunks',
  {
    id: text('id').primaryKey(),
    file: text('file')
      .notNull()
      .references(() => inodes.id),
    /** The writer's own count of its chunks. The order in the file is that of `offset`. */
    index: integer('index').notNull(),
    offset: count('offset').notNull().default(0),
    /** Bytes that readers may see: all of a sealed chunk, the synced ones of an open chunk. */
    length: count('length').notNull().default(0),
    state: text('state', { enum: CHUNK_STATES }).notNull().default('open'),
    /** The version of a random-access file's chunk. It increases whenever its replicas change. Replicas with another version are never read. */
    version: count('version').notNull().default(0),
    /** Write sequence number of a random-access file's chunk. A replica with a lower one lacks acknowledged writes (core/random-replicas.ts). */
    stamp: count('stamp').notNull().default(0),
    /** The node that orders the records, for a chunk of a `log` file. */
    primary: text('primary_node'),
  },
  (table) => [
    unique('chunks_file_index_key').on(table.file, table.index),
    index('chunks_open_log_index').on(table.file).where(sql`${table.state} = 'open' and ${table.primary} is not null`),
    check('chunks_state_check', sql`${table.state} in ('open', 'sealed')`),
  ],
);

export const replicas = pangu.table(
  'replicas',
  {
    chunk: text('chunk')
      .notNull()
      .references(() => chunks.id),
    node: text('node').notNull(),
  },
  (table) => [
    primaryKey({ name: 'replicas_pkey', columns: [table.chunk, table.node] }),
    // Lists the chunks of a node in the order of their ids.
    index('replicas_node_index').on(table.node, table.chunk),
  ],
);

/** Chunk files to be deleted from the disks of chunk servers. */
export const garbage = pangu.table(
  'garbage',
  {
    chunk: text('chunk').notNull(),
    node: text('node').notNull(),
    /** Keep the file for now: the writer continued without this replica, and no other is known to be complete yet (master/background/spares.ts). */
    spare: boolean('spare').notNull().default(false),
  },
  (table) => [
    primaryKey({ name: 'garbage_pkey', columns: [table.node, table.chunk] }),
    index('garbage_spare_index').on(table.node).where(sql`${table.spare}`),
  ],
);

/** Replicas that are being created. One that is not complete by `until` becomes garbage, and its creator must give it up. */
export const copies = pangu.table('copies', {
  chunk: text('chunk').primaryKey(),
  node: text('node').notNull(),
  until: time('until').notNull(),
});

/** Executed requests, by the id that the caller chose. A request that is repeated after a lost reply is not executed again. */
export const requests = pangu.table('requests', { id: text('id').primaryKey(), keepUntil: time('keep_until').notNull() }, (table) => [
  index('requests_keep_until_index').on(table.keepUntil),
]);

/** Keys with which masters sign tickets and chunk servers verify them (core/ticket.ts); a new one each day. */
export const ticketKeys = pangu.table('ticket_keys', {
  id: text('id').primaryKey(),
  secret: binary('secret').notNull(),
  createdAt: time('created_at').notNull(),
});

/** Limits and current usage of a directory with everything below it. Usage is only tracked for directories with a quota. */
export const quotas = pangu.table(
  'quotas',
  {
    directory: text('directory')
      .primaryKey()
      .references(() => inodes.id, { onDelete: 'cascade' }),
    /** Null: no limit. */
    filesMax: count('files_max'),
    bytesMax: count('bytes_max'),
    files: count('files').notNull(),
    bytes: count('bytes').notNull(),
  },
  (table) => [check('quotas_some_limit_check', sql`${table.filesMax} >= 0 or ${table.bytesMax} >= 0`)],
);

export const attributes = pangu.table(
  'attributes',
  {
    inode: text('inode')
      .notNull()
      .references(() => inodes.id, { onDelete: 'cascade' }),
    name: byteOrderedText('name').notNull(),
    value: binary('value').notNull(),
  },
  (table) => [primaryKey({ name: 'attributes_pkey', columns: [table.inode, table.name] })],
);

/**
 * The position of each writer's last records in the sealed chunks of a log. A writer whose reply was lost finds out here that its records are in
 * the log. Rows are kept for much longer than a writer retries.
 */
export const logMarks = pangu.table(
  'log_marks',
  {
    file: text('file')
      .notNull()
      .references(() => inodes.id, { onDelete: 'cascade' }),
    writer: text('writer').notNull(),
    /** The writer's own call counter. */
    sequence: count('sequence').notNull(),
    /** Offset in the file. */
    offset: count('offset').notNull(),
    at: time('at').notNull().defaultNow(),
  },
  (table) => [primaryKey({ name: 'log_marks_pkey', columns: [table.file, table.writer] }), index('log_marks_at_index').on(table.at)],
);

/** Settings for the whole cluster, by name. Every master reads them (master/settings.ts). */
export const settings = pangu.table('settings', { name: text('name').primaryKey(), value: text('value').notNull() });

/**
 * The parts of the cluster's state (`nuwa`, `temporal`, `disk/<id>`), each with the last generation of the database that it has confirmed. The row
 * `database` has the storage mark (id and generation) that all others get. This detects parts from older copies (core/storage-mark.ts).
 */
export const parts = pangu.table('parts', {
  name: text('name').primaryKey(),
  /** The id of the storage; only for `database`. */
  storage: text('storage'),
  /** The node of a disk. Other parts of the storage have none. */
  node: text('node'),
  generation: count('generation').notNull(),
  at: time('at').notNull().defaultNow(),
  /** An administrator has decided that the part belongs to this storage, whatever its mark says. It gets a new mark. */
  claimed: boolean('claimed').notNull().default(false),
});

/** Missing chunk servers. Their replicas count for redundancy until `deadAt` is set, and again once the server is back and its row deleted. */
export const nodes = pangu.table('nodes', { id: text('id').primaryKey(), goneAt: time('gone_at').notNull(), deadAt: time('dead_at') });

/** Every loss and recovery of redundancy, written in the same transaction as the change (core/ledger.ts). */
export const ledger = pangu.table(
  'ledger',
  {
    id: bigserial('id', { mode: 'number' }).primaryKey(),
    at: time('at').notNull().defaultNow(),
    kind: text('kind', { enum: LEDGER_KINDS }).notNull(),
    chunk: text('chunk'),
    node: text('node'),
    bytes: count('bytes').notNull().default(0),
    cause: text('cause').notNull().default(''),
  },
  (table) => [
    index('ledger_at_index').on(table.at),
    index('ledger_chunk_index').on(table.chunk, table.id),
    index('ledger_node_index').on(table.node, table.id),
  ],
);
