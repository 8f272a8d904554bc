/** The cluster's tables and user-defined functions: their catalogue in Postgres, and their files in Pangu. */

import { sql } from 'drizzle-orm';
import { type Database, inTransaction } from '../../base/database.ts';
import { faultPoint } from '../../base/fault-points.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { Alteration } from '../core/alter-columns.ts';
import type { StoredTable, TableFile, VersionChoice } from '../core/stored-table.ts';
import type { TableColumn } from '../core/table-columns.ts';
import type { IsolationLevel } from '../session-contract.ts';
import { alterTable, commentOn, renameTable } from './alter-table.ts';
import { createTable, createView, type NewTable, type NewView } from './create-table.ts';
import { dropTable } from './drop-table.ts';
import { createFunctionStore, type FunctionStore } from './function-store.ts';
import { listTables, type TableSummary } from './list-tables.ts';
import { isHeld, PendingFiles } from './pending-files.ts';
import { type Publication, publish } from './publish.ts';
import { readTableAt, readVersions, type VersionInfo } from './read-table-at.ts';
import { areCurrent, readTables } from './read-tables.ts';
import { filesOfTrials } from './read-trial-table.ts';
import { type RowCount, readRowCounts } from './row-counts.ts';
import { createSchemaStore, type SchemaStore } from './schema-store.ts';
import { storeFiles } from './store-files.ts';
import { Transaction } from './transaction.ts';

/** Table definitions and file lists. Each transaction sees its own version of the catalogue. */
export interface Catalogue {
  list(): Promise<TableSummary[]>;
  /** Reads the current versions. Unknown names are skipped. */
  read(names: readonly string[]): Promise<StoredTable[]>;
  areCurrent(tables: readonly StoredTable[]): Promise<boolean>;
  /** Errors: UnknownTable, UnknownState. */
  readAt(name: string, choice: VersionChoice): Promise<StoredTable>;
  /** Lists a table's versions, oldest first. */
  states(id: string): Promise<VersionInfo[]>;
  /** Counts the rows of a table's committed versions. */
  rowCounts(id: string): Promise<RowCount[]>;
  /** Errors: TableExists. */
  create(table: NewTable): Promise<void>;
  /** Errors: UnknownTable, Conflict. */
  publish(id: string, publication: Publication): Promise<void>;
  /** Errors: TableExists. */
  createView(view: NewView, replaces: boolean): Promise<void>;
  /** Errors: UnknownTable, and those of the alteration. */
  alter(id: string, alter: Alteration): Promise<void>;
  /** Errors: UnknownTable, TableExists. */
  rename(id: string, to: string, spelling: string | null): Promise<void>;
  /** Sets the comment of a table, or of the column that `column` selects. Errors: UnknownTable. */
  comment(id: string, text: string | null, column?: (columns: readonly TableColumn[]) => TableColumn): Promise<void>;
  /** @returns whether it existed */
  drop(name: string): Promise<boolean>;
  functions: FunctionStore;
  schemas: SchemaStore;
}

/** The shared store. Its `Catalogue` methods commit each change immediately. */
export interface TableStore extends Catalogue {
  begin(isolation: IsolationLevel): Promise<Transaction>;
  /** A transaction that sees only the empty schema of temporary tables. It must not be committed. */
  beginTemporary(): Transaction;
  /** Uploads local files for a table, or moves those in Pangu. They are invisible until `create` or `publish`, which must follow within hours. */
  store(id: string, files: readonly TableFile[], signal: AbortSignal, from?: 'pangu'): Promise<TableFile[]>;
  /** Keeps tables from being compacted, until the returned paths are discarded. */
  hold(names: readonly string[]): Promise<string[]>;
  isHeld(id: string): Promise<boolean>;
  filesOfTrials(name: string): Promise<string[]>;
  /** Deletes stored files that will never be published. */
  discard(paths: readonly string[]): Promise<void>;
  /** Renews this process's leases on unpublished files, and deletes the files of dead processes. */
  sweep(): Promise<void>;
  /** Runs `work` under a cluster-wide lock on the path. */
  withPathLock<T>(path: string, work: () => Promise<T>): Promise<T>;
}

export function createTableStore(db: Database, pangu: PanguClient): TableStore {
  const pending = new PendingFiles(db, pangu);
  return {
    begin: (isolation) => Transaction.begin(db, isolation),
    beginTemporary: () => Transaction.temporary(db),
    list: () => listTables(db),
    read: (names) => readTables(db, names),
    areCurrent: (tables) => areCurrent(db, tables),
    readAt: (name, choice) => readTableAt(db, name, choice),
    states: (id) => readVersions(db, id),
    rowCounts: (id) => readRowCounts(db, id),
    store: (id, files, signal, from) => storeFiles({ pangu, pending }, id, files, signal, from),
    hold: (names) => pending.hold(names),
    filesOfTrials: (name) => filesOfTrials(db, name),
    isHeld: (id) => isHeld(db, id),
    discard: (paths) => pending.discard(paths),
    sweep: () => pending.sweep(),
    create: (table) => inTransaction(db, (tx) => createTable(tx, table)),
    publish: (id, publication) => {
      faultPoint('odps.stored');
      return inTransaction(db, (tx) => publish(tx, id, publication));
    },
    createView: (view, replaces) => inTransaction(db, (tx) => createView(tx, view, replaces)),
    alter: (id, alter) => inTransaction(db, (tx) => alterTable(tx, id, alter)),
    rename: (id, to, spelling) => inTransaction(db, (tx) => renameTable(tx, id, to, spelling)),
    comment: (id, text, column) => inTransaction(db, (tx) => commentOn(tx, id, text, column)),
    withPathLock: (path, work) =>
      db.transaction(async (tx) => {
        await tx.execute(sql`select pg_advisory_xact_lock(hashtextextended(${`odps ${path}`}, 0))`);
        return work();
      }),
    drop: (name) => inTransaction(db, (tx) => dropTable(tx, name)),
    functions: createFunctionStore(db),
    schemas: createSchemaStore(db),
  };
}
