import { boolean, index, jsonb, pgSchema, primaryKey, text, uuid } from 'drizzle-orm/pg-core';
import { count, time } from '../base/sql-columns.ts';
import type { CursorCode } from '../fuxi/cursors-contract.ts';
import type { SqlFunction } from '../fuxi/query-contract.ts';
import type { CopyState } from './copies-contract.ts';
import type { StoredTable } from './core/stored-table.ts';
import type { FileRanges, TableColumn } from './core/table-columns.ts';
import type { CursorMark } from './core/writers.ts';

/**
 * The table catalogue. Each change publishes a table's next version (a "state"), with a number and a timestamp. Invariants:
 *
 * 1. A version's rows are those of its files. Each is an immutable Parquet file in Pangu, or a deletion vector for one.
 * 2. Files are stored before a row refers to them, so each publication is one transaction. Until then they are in `pending_files`. Unreferenced files
 *    are deleted after a day at the latest.
 * 3. `table_files` has the current version's files. Removed files move to `past_files`, and stay while a readable version has them.
 * 4. Version n has the files of its table with `added` <= n < `removed`.
 *
 * The previous Feitian release knows only the columns above the `---` in each table, and may use them during an upgrade. If it adds a file, a trigger
 * publishes the version.
 */
export const odps = pgSchema('odps');

/** All schemas except the default one. A schema's name is the prefix of its tables' names. Names here and below are lowercase. */
export const sqlSchemas = odps.table('schemas', {
  name: text('name').primaryKey(),
  owner: text('owner').notNull(),
  spelling: text('spelling'),
});

export const sqlTables = odps.table('tables', {
  name: text('name').primaryKey(),
  owner: text('owner').notNull(),
  columns: jsonb('columns').$type<TableColumn[]>().notNull(),
  createdAt: time('created_at').notNull().defaultNow(),
  // ---
  /** Stable across renames. */
  id: uuid('id').notNull().unique().defaultRandom(),
  version: count('version').notNull().default(0),
  /** Ids of the partition columns. */
  partitionedBy: jsonb('partitioned_by').$type<number[]>().notNull().default([]),
  /** The columns before each schema change, for the versions below `until`. Kept forever, so that ids and keys are never reused. */
  pastColumns: jsonb('past_columns').$type<{ until: number; columns: TableColumn[] }[]>().notNull().default([]),
  comment: text('comment'),
  /** A view's query. Views have no files, and versions only if a job has published them (relations-contract.ts). */
  query: text('query'),
  /** Ids of the tables and views that a view's query named when it was created. Only `drop … cascade` follows them; queries go by name. */
  dependsOn: jsonb('depends_on').$type<string[]>().notNull().default([]),
  /** The name without its schema, if it was created in quotes and with capitals. Postgres clients look for it in this spelling. */
  spelling: text('spelling'),
  /** Null unless a job has created the table, and empty if its program is unknown (store/table-programs.ts). */
  programs: jsonb('programs').$type<string[]>(),
  /** Null unless a mirror has created the table (store/copy-states.ts). */
  mirror: jsonb('mirror').$type<CopyState>(),
});

const file = { path: text('path').primaryKey(), bytes: count('bytes').notNull(), rows: count('rows').notNull() };
const fileMetadata = {
  added: count('added').notNull(),
  /** The file's values of the partition columns. */
  partition: jsonb('partition').$type<(string | null)[]>().notNull().default([]),
  /** Column statistics; null if unknown. */
  ranges: jsonb('ranges').$type<FileRanges>(),
  /** For a deletion vector. That file stays while any row names it. */
  dataFile: text('data_file'),
};

export const tableFiles = odps.table(
  'table_files',
  {
    ...file,
    table: text('table')
      .notNull()
      .references(() => sqlTables.name, { onDelete: 'cascade', onUpdate: 'cascade' }),
    // ---
    ...fileMetadata,
  },
  (row) => [index('table_files_table').on(row.table), index('table_files_data_file').on(row.dataFile)],
);

/** Files removed from a table, including those of dropped tables. If an undo has added a file again, `removedAt` of its old row is infinite. */
export const pastFiles = odps.table(
  'past_files',
  {
    ...file,
    path: text('path').notNull(),
    tableId: uuid('table_id').notNull(),
    ...fileMetadata,
    removed: count('removed').notNull(),
    removedAt: time('removed_at').notNull(),
    /** No reader that began later has the file. Null until the removal is noticed (store/readers.ts). */
    readAt: time('read_at'),
    /** It was deleted before its time. The row stays, so that no release takes the other files for a whole version. */
    isReleased: boolean('is_released').notNull().default(false),
  },
  (row) => [
    primaryKey({ name: 'past_files_pkey', columns: [row.path, row.removed] }),
    index('past_files_table').on(row.tableId, row.removed),
    index('past_files_data_file').on(row.dataFile),
    index('past_files_removed_at').on(row.removedAt),
  ],
);

/** Files that are in Pangu but not yet in a version. Their writer renews a lease on each (store/pending-files.ts). */
export const pendingFiles = odps.table('pending_files', {
  path: text('path').primaryKey(),
  writer: text('writer').notNull(),
  createdAt: time('created_at').notNull().defaultNow(),
  renewedAt: time('renewed_at').notNull().defaultNow(),
  /** The lease expired, so the file is deleted and must not be published. */
  isAbandoned: boolean('is_abandoned').notNull().default(false),
});

export const tableStates = odps.table(
  'table_states',
  {
    tableId: uuid('table_id')
      .notNull()
      .references(() => sqlTables.id, { onDelete: 'cascade' }),
    version: count('version').notNull(),
    at: time('at').notNull(),
    /** The kind of change, such as `insert`. */
    change: text('change').notNull(),
  },
  (row) => [primaryKey({ columns: [row.tableId, row.version] })],
);

/** store/record-row-counts.ts */
export const rowCounts = odps.table(
  'row_counts',
  {
    tableId: uuid('table_id')
      .notNull()
      .references(() => sqlTables.id, { onDelete: 'cascade' }),
    version: count('version').notNull(),
    at: time('at').notNull(),
    rows: count('rows').notNull(),
  },
  (row) => [primaryKey({ columns: [row.tableId, row.version] })],
);

export const sqlFunctions = odps.table('functions', {
  name: text('name').primaryKey(),
  owner: text('owner').notNull(),
  parameters: jsonb('parameters').$type<SqlFunction['parameters']>().notNull(),
  returns: text('returns').notNull(),
  language: text('language').$type<SqlFunction['language']>().notNull(),
  isStrict: boolean('is_strict').notNull(),
  /** The source as the user wrote it. */
  code: text('code').notNull(),
  /** The code that runs: the source, with TypeScript types stripped. */
  program: text('program').notNull(),
});

/** How far the tasks of jobs have read their sources (store/cursors.ts). */
export const cursors = odps.table('cursors', {
  /** A hash of the cursor's name. */
  id: text('id').primaryKey(),
  value: text('value'),
  /** The run that has published last. */
  version: text('version').notNull(),
  /** The tables that have the rows up to the cursor. */
  tableIds: jsonb('table_ids').$type<string[]>().notNull(),
  isAppended: boolean('is_appended').notNull(),
  // ---
  /** The run that has set `value`. It is before `version` until that has exported. */
  movedBy: text('moved_by'),
  /** The run that has set `marks` and `code`. They count only if it is `version`. */
  markedBy: text('marked_by'),
  marks: jsonb('marks').$type<CursorMark[]>().notNull().default([]),
  code: jsonb('code').$type<CursorCode>(),
});

/** Versions that can be undone. The files that they, and all later compactions, have removed don't expire (store/replaced-rows.ts). */
export const pins = odps.table('pins', { tableId: uuid('table_id').notNull(), version: count('version').notNull() }, (row) => [
  primaryKey({ name: 'pins_pkey', columns: [row.tableId, row.version] }),
]);

/** The tables of trials (loads/trial-tables.ts). */
export const trialTables = odps.table(
  'trial_tables',
  {
    runId: text('run_id').notNull(),
    name: text('name').notNull(),
    /** The table as the trial would leave it. */
    after: jsonb('after').$type<StoredTable>().notNull(),
    /** The table as it was, with only the files that the trial would remove. Null if there was none. */
    removed: jsonb('removed').$type<StoredTable>(),
  },
  (row) => [primaryKey({ name: 'trial_tables_pkey', columns: [row.runId, row.name] })],
);

/** The formats after the first that tables may have. A release that does not know one of them refuses to start (store/table-format.ts). */
export const formats = odps.table('formats', { format: count('format').primaryKey() });

/** Leases of readers other than jobs (store/readers.ts). */
export const readers = odps.table('readers', {
  holder: text('holder').primaryKey(),
  /** Null for an ODPS process, whose sessions may read any table. */
  tableId: uuid('table_id'),
  since: time('since').notNull(),
  expiresAt: time('expires_at').notNull(),
});

/** The names that renamed and dropped tables had, by which runs still know them. A trigger writes them. */
export const formerNames = odps.table('former_names', { tableId: uuid('table_id').notNull(), name: text('name').notNull() }, (row) => [
  primaryKey({ name: 'former_names_pkey', columns: [row.tableId, row.name] }),
]);
