import { bigint, boolean, index, jsonb, pgSchema, primaryKey, text, timestamp, uuid } from 'drizzle-orm/pg-core';
import type { SqlFunction } from '../fuxi/query-contract.ts';
import type { FileRanges, TableColumn } from './core/table-columns.ts';

/**
 * The catalogue of tables. Each change publishes the next state of a table, with a number and a time. Invariants:
 *
 *  1. A state is what its files hold together. A file is a whole Parquet file in Pangu, and never changes.
 *  2. Files are stored before a row refers to them, so each publication is one transaction. Until then they are in `pending_files`. What no table refers to is deleted after a day at the latest.
 *  3. `table_files` has the files of the present state. Those that leave it move to `past_files`, and stay as long as a state can be read that has them.
 *  4. State n has the files of its table with `added` <= n < `removed`.
 *
 * The version before this one knows only the columns above the line in each table, and may use them during an upgrade. If it adds a file, a trigger publishes the state.
 */
export const odps = pgSchema('odps');

const time = (name: string) => timestamp(name, { withTimezone: true });
const count = (name: string) => bigint(name, { mode: 'number' });

/** All but the default one. The names of their tables begin with theirs (core/table-name.ts). */
export const sqlSchemas = odps.table('schemas', {
  /** In lower case. */
  name: text('name').primaryKey(),
  owner: text('owner').notNull(),
});

export const sqlTables = odps.table('tables', {
  /** In lower case. */
  name: text('name').primaryKey(),
  owner: text('owner').notNull(),
  columns: jsonb('columns').$type<TableColumn[]>().notNull(),
  createdAt: time('created_at').notNull().defaultNow(),
  // ---
  /** Stays the same when the table gets another name. */
  id: uuid('id').notNull().unique().defaultRandom(),
  /** The number of the present state. */
  version: count('version').notNull().default(0),
  /** The ids of the columns by whose values the files are divided. */
  partitionedBy: jsonb('partitioned_by').$type<number[]>().notNull().default([]),
  /** The columns before each change of them: those of all states below `until`. Kept for good, because ids and keys are never given again. */
  pastColumns: jsonb('past_columns').$type<{ until: number; columns: TableColumn[] }[]>().notNull().default([]),
  comment: text('comment'),
  /** Of a view. It has no files. */
  query: text('query'),
});

const file = {
  path: text('path').primaryKey(),
  bytes: count('bytes').notNull(),
  rows: count('rows').notNull(),
};
const placeInStates = {
  added: count('added').notNull(),
  /** The values of the columns by which the table is partitioned, which all rows of the file have. */
  partition: jsonb('partition').$type<(string | null)[]>().notNull().default([]),
  /** Null: not known. */
  ranges: jsonb('ranges').$type<FileRanges>(),
};

export const tableFiles = odps.table(
  'table_files',
  {
    ...file,
    table: text('table')
      .notNull()
      .references(() => sqlTables.name, { onDelete: 'cascade', onUpdate: 'cascade' }),
    // ---
    ...placeInStates,
  },
  (row) => [index('table_files_table').on(row.table)],
);

/** Also those of dropped tables. */
export const pastFiles = odps.table(
  'past_files',
  {
    ...file,
    tableId: uuid('table_id').notNull(),
    ...placeInStates,
    removed: count('removed').notNull(),
    removedAt: time('removed_at').notNull(),
  },
  (row) => [index('past_files_table').on(row.tableId, row.removed), index('past_files_removed_at').on(row.removedAt)],
);

/** See store/pending-files.ts. */
export const pendingFiles = odps.table('pending_files', {
  path: text('path').primaryKey(),
  /** The process that has stored the file. */
  writer: text('writer').notNull(),
  createdAt: time('created_at').notNull().defaultNow(),
  renewedAt: time('renewed_at').notNull().defaultNow(),
  /** The file is deleted, and must not be published. */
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
    /** What was done, such as `insert`. */
    change: text('change').notNull(),
  },
  (row) => [primaryKey({ columns: [row.tableId, row.version] })],
);

/** Functions that users have written. */
export const sqlFunctions = odps.table('functions', {
  /** In lower case. */
  name: text('name').primaryKey(),
  owner: text('owner').notNull(),
  parameters: jsonb('parameters').$type<SqlFunction['parameters']>().notNull(),
  returns: text('returns').notNull(),
  language: text('language').$type<SqlFunction['language']>().notNull(),
  isStrict: boolean('is_strict').notNull(),
  /** As it was written. */
  code: text('code').notNull(),
  /** What runs: the code, and for TypeScript that without types. */
  program: text('program').notNull(),
});
