import { sql } from 'drizzle-orm';
import { bigserial, boolean, check, index, integer, jsonb, pgSchema, primaryKey, smallint, text, uniqueIndex } from 'drizzle-orm/pg-core';
import { count, time } from '../base/sql-columns.ts';
import { keyBytes } from './store/key-column.ts';
import type { Checksum, Extent, ObjectDetails } from './store-contract.ts';

/**
 * The database tables of object storage. Invariants:
 *
 * 1. Versions and parts refer to ranges of Pangu files, and unfinished publications to whole files. `files.references` counts these references, and
 *    changes in the same transaction.
 * 2. An unreferenced file is deleted only after it was idle for some time. So bytes can be stored before a row refers to them.
 * 3. Each key has one latest version: the one with the highest sequence. It may be a delete marker.
 * 4. The sum of `usage` over its shards is the number and size of all versions of a bucket, without delete markers.
 */
export const oss = pgSchema('oss');

export const buckets = oss.table('buckets', {
  id: integer('id').primaryKey().generatedAlwaysAsIdentity(),
  name: text('name').notNull().unique(),
  owner: text('owner').notNull(),
  versioning: text('versioning', { enum: ['off', 'enabled', 'suspended'] })
    .notNull()
    .default('off'),
  bytesMax: count('bytes_max'),
  objectsMax: count('objects_max'),
  settings: jsonb('settings').$type<Record<string, unknown>>().notNull().default({}),
  createdAt: time('created_at').notNull().defaultNow(),
});

const bucketId = () =>
  integer('bucket')
    .notNull()
    .references(() => buckets.id, { onDelete: 'cascade' });

/** Sharded counters of each bucket's objects and bytes. Each process picks a shard, which reduces lock contention. */
export const usage = oss.table(
  'usage',
  { bucket: bucketId(), shard: smallint('shard').notNull(), objects: count('objects').notNull(), bytes: count('bytes').notNull() },
  (table) => [primaryKey({ name: 'usage_pkey', columns: [table.bucket, table.shard] })],
);

/** The data files in Pangu that hold the objects' bytes. A pack is a `log` file with many small objects. */
export const files = oss.table(
  'files',
  {
    id: bigserial('id', { mode: 'number' }).primaryKey(),
    isPack: boolean('is_pack').notNull(),
    references: integer('reference_count').notNull().default(0),
    /** Total length of the referenced ranges. */
    liveBytes: count('live_bytes').notNull().default(0),
    /** Final size of a closed pack; otherwise null. */
    bytes: count('bytes'),
    /** Time of the last write or change of references. */
    touchedAt: time('touched_at').notNull().defaultNow(),
  },
  (table) => [
    index('files_unused_index').on(table.touchedAt).where(sql`${table.references} = 0`),
    check('files_references_check', sql`${table.references} >= 0`),
  ],
);

export const versions = oss.table(
  'versions',
  {
    bucket: bucketId(),
    /** UTF-8, ordered by bytes. */
    key: keyBytes('key').notNull(),
    sequence: bigserial('sequence', { mode: 'number' }).notNull(),
    isLatest: boolean('is_latest').notNull(),
    /** Written while versioning was not enabled: its version id is `null`. */
    isNull: boolean('is_null').notNull(),
    isDeleteMarker: boolean('is_delete_marker').notNull().default(false),
    size: count('size').notNull(),
    etag: text('etag').notNull(),
    extents: jsonb('extents').$type<readonly Extent[]>().notNull(),
    /** Id of the pack that holds the bytes, for a small object. */
    pack: count('pack'),
    details: jsonb('details').$type<ObjectDetails>().notNull(),
    modifiedAt: time('modified_at').notNull().defaultNow(),
  },
  (table) => [
    primaryKey({ name: 'versions_pkey', columns: [table.bucket, table.key, table.sequence] }),
    uniqueIndex('versions_latest_key').on(table.bucket, table.key).where(sql`${table.isLatest}`),
    index('versions_pack_index').on(table.pack).where(sql`${table.pack} is not null`),
  ],
);

export const uploads = oss.table(
  'uploads',
  {
    id: text('id').primaryKey(),
    bucket: bucketId(),
    key: keyBytes('key').notNull(),
    owner: text('owner').notNull(),
    details: jsonb('details').$type<ObjectDetails>().notNull(),
    startedAt: time('started_at').notNull().defaultNow(),
  },
  (table) => [index('uploads_key_index').on(table.bucket, table.key, table.startedAt, table.id)],
);

export const parts = oss.table(
  'parts',
  {
    upload: text('upload')
      .notNull()
      .references(() => uploads.id, { onDelete: 'cascade' }),
    number: integer('number').notNull(),
    size: count('size').notNull(),
    etag: text('etag').notNull(),
    extents: jsonb('extents').$type<readonly Extent[]>().notNull(),
    checksum: jsonb('checksum').$type<Checksum>(),
    modifiedAt: time('modified_at').notNull().defaultNow(),
  },
  (table) => [primaryKey({ name: 'parts_pkey', columns: [table.upload, table.number] })],
);

/** Publications: Pangu files, such as a job's output, that are becoming objects. An interrupted one resumes with the same file ids. */
export const publications = oss.table('publications', {
  id: text('id').primaryKey(),
  /** The id in `files` of each published file. */
  files: jsonb('files').$type<readonly number[]>().notNull(),
  isDone: boolean('is_done').notNull().default(false),
  startedAt: time('started_at').notNull().defaultNow(),
});
