/**
 * A catalogue transaction with optimistic concurrency control. It reads a snapshot and keeps its changes in memory, as an overlay. Until the commit
 * it holds no lock or connection. Postgres only has its leases (pending-files.ts), which expire after a crash.
 *
 * - `read committed` takes a new snapshot for each statement; the other levels take only one.
 * - At every level, if two transactions rewrite the same file or definition, the first to commit wins.
 * - A `serializable` transaction that writes also requires its read set to be unchanged, so the commit order is a serial order.
 */

import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { type Database, inTransaction } from '../../base/database.ts';
import { faultPoint } from '../../base/fault-points.ts';
import { SqlError } from '../contract.ts';
import type { StoredTable, TableFile, TableRow } from '../core/stored-table.ts';
import { DEFAULT_SCHEMA, splitTableName, TEMPORARY_SCHEMA } from '../core/table-name.ts';
import type { IsolationLevel } from '../session-contract.ts';
import { withComment } from './alter-table.ts';
import { commit, transactionConflict } from './commit.ts';
import { compactionsSince } from './compactions-since.ts';
import { tableExists } from './create-table.ts';
import type { FunctionStore, StoredFunction } from './function-store.ts';
import { sizesAt } from './list-tables.ts';
import { NEXT_VERSION, NO_CHANGES, overlay, type PendingChanges, withEdit, withPublication } from './pending-changes.ts';
import { areFilesCurrent, type Publication } from './publish.ts';
import { filesAt, readTableRowAt, readVersions } from './read-table-at.ts';
import { readTrialTable } from './read-trial-table.ts';
import { readRowCounts } from './row-counts.ts';
import { checkDroppable, noSchema, type SchemaStore } from './schema-store.ts';
import { readSnapshot, type SchemaRow, type Snapshot } from './snapshot.ts';
import type { Catalogue } from './table-store.ts';

/** Limit on a transaction's age, because superseded and unpublished files are deleted after a day (remove-leftovers.ts). */
const AGE_HOURS_MAX = 12;

export class Transaction {
  /** Whether a statement has run, so that the client may rely on the snapshot. */
  isObserved = false;
  readonly #db: Database;
  readonly #isolation: IsolationLevel;
  readonly #beginMs = Date.now();
  #snapshot: Snapshot;
  #pending = NO_CHANGES;
  /** Cache of the snapshot's committed files, by table id. */
  #files = new Map<string, TableFile[]>();
  /** The read set of a serializable transaction, by table id. It survives a rollback to a savepoint, because the client has seen the rows. */
  readonly #reads = new Map<string, TableRow>();

  static async begin(db: Database, isolation: IsolationLevel): Promise<Transaction> {
    return new Transaction(db, isolation, await readSnapshot(db));
  }

  static temporary(db: Database): Transaction {
    const schemas = new Map([[TEMPORARY_SCHEMA, { name: TEMPORARY_SCHEMA, owner: '', spelling: null }]]);
    return new Transaction(db, 'repeatable read', { tables: new Map(), schemas, functions: new Map() });
  }

  private constructor(db: Database, isolation: IsolationLevel, snapshot: Snapshot) {
    this.#db = db;
    this.#isolation = isolation;
    this.#snapshot = snapshot;
  }

  /** The files that a commit would publish. */
  get addedFiles(): TableFile[] {
    return [...this.#pending.files.values()].flatMap(({ add, changesNothing }) => (changesNothing ? [] : add));
  }

  /** Ids of the tables and views whose definition a commit would change. */
  get definedIds(): string[] {
    return [...this.#pending.tables.keys()];
  }

  async startStatement(): Promise<void> {
    this.#checkAge();
    if (this.#isolation !== 'read committed') return;
    this.#snapshot = await readSnapshot(this.#db);
    this.#files = new Map();
  }

  /** Moves the snapshot past later compactions wherever the client can't tell, since changing the replaced files would be a conflict. */
  async skipCompactions(): Promise<void> {
    const compacted = await compactionsSince(this.#db, this.#snapshot.tables.values());
    if (compacted.length === 0) return;
    const tables = new Map(this.#snapshot.tables);
    for (const { id, version } of compacted) tables.set(id, { ...tables.get(id)!, version });
    const isFixed = this.isObserved && this.#isolation !== 'read committed';
    this.#snapshot = isFixed ? { ...this.#snapshot, tables } : await readSnapshot(this.#db);
    this.#files = new Map();
    this.addReads([...this.#reads.values()]);
  }

  addReads(tables: readonly Pick<StoredTable, 'id'>[]): void {
    if (this.#isolation !== 'serializable') return;
    for (const { id } of tables) if (this.#snapshot.tables.has(id)) this.#reads.set(id, this.#snapshot.tables.get(id)!);
  }

  /** @returns a function that undoes all later changes */
  savepoint(): () => void {
    const pending = this.#pending;
    return () => {
      this.#pending = pending;
    };
  }

  /** Errors: TransactionConflict, TooLarge. After any other error, it is unknown whether the changes were published. */
  async commit(): Promise<void> {
    if (this.#pending === NO_CHANGES) return;
    this.#checkAge();
    if (this.#reads.size > 0) await this.skipCompactions();
    faultPoint('odps.stored');
    await inTransaction(this.#db, (tx) => commit(tx, this.#pending, [...this.#reads.values()]));
    faultPoint('odps.committed');
  }

  /** The transaction's view of the catalogue. Changes reach Postgres only at commit. */
  readonly catalogue: Catalogue = {
    list: async () => {
      const [tables, { files }] = [this.#tables(), this.#pending];
      const removed = [...files.values()].flatMap(({ remove }) => remove);
      const sizes = await sizesAt(this.#db, tables, removed);
      return tables.sort(byName).map(({ id, name, owner, columns, comment, query, dependsOn, spelling }) => {
        const parts = [sizes.get(id) ?? { rows: 0, size: 0 }, ...(files.get(id)?.add ?? [])];
        const sum = (field: 'rows' | 'size'): number => parts.reduce((sum, part) => sum + part[field], 0);
        return { id, name, spelling, dependsOn, owner, columns, comment, isView: query !== null, rows: sum('rows'), bytes: sum('size') };
      });
    },
    read: (names) => {
      const found = this.#tables().filter(({ name }) => names.includes(name));
      return Promise.all(found.sort(byName).map((table) => this.#withFiles(table)));
    },
    areCurrent: async (tables) => isDeepStrictEqual(await this.catalogue.read(tables.map(({ name }) => name)), [...tables].sort(byName)),
    readAt: async (name, choice) => {
      if ('trial' in choice) return readTrialTable(this.#db, name, choice);
      const table = this.#tableNamed(name);
      if (!table) throw new SqlError('UnknownTable', `there is no table ${name}`);
      this.addReads([table]);
      return readTableRowAt(this.#db, table, choice);
    },
    states: async (id) => {
      const { version } = this.#table(id);
      return (await readVersions(this.#db, id)).filter((state) => state.version <= version);
    },
    rowCounts: (id) => readRowCounts(this.#db, id),
    create: async ({ files, ...table }) => {
      this.#checkNewName(table.name);
      this.#define(table.id, { ...NEW_TABLE, ...table });
      await this.#publish(table.id, { change: 'insert', add: files, remove: [] });
    },
    publish: (id, publication) => this.#publish(id, publication),
    createView: async (view, replaces) => {
      const old = this.#tableNamed(view.name);
      if (!(replaces && old?.query)) this.#checkNewName(view.name);
      const table = { ...(old ?? { ...NEW_TABLE, id: randomUUID() }), ...view };
      this.#define(table.id, table);
    },
    alter: async (id, alter) => {
      const table = this.#table(id);
      const { columns, pastColumns } = table;
      const next = alter(
        columns,
        pastColumns.flatMap((past) => past.columns),
      );
      this.#define(id, { ...table, columns: next, pastColumns: [...pastColumns, { until: NEXT_VERSION, columns }] });
    },
    rename: async (id, name, spelling) => {
      this.#checkNewName(name);
      this.#define(id, { ...this.#table(id), name, spelling });
    },
    comment: async (id, comment, find) => {
      const table = this.#table(id);
      this.#define(id, find ? { ...table, columns: withComment(table.columns, find(table.columns), comment) } : { ...table, comment });
    },
    drop: async (name) => {
      const table = this.#tableNamed(name);
      if (!table) return false;
      const files = new Map(this.#pending.files);
      files.delete(table.id);
      this.#change({ files });
      this.#define(table.id, undefined);
      return true;
    },
    functions: this.#functionStore(),
    schemas: this.#schemaStore(),
  };

  #functionStore(): FunctionStore {
    const all = (): StoredFunction[] => overlay(this.#snapshot.functions, this.#pending.functions).sort(byName);
    const exists = (name: string): boolean => all().some((each) => each.name === name);
    const edit = (name: string, after?: StoredFunction): true =>
      this.#change({ functions: withEdit(this.#snapshot.functions, this.#pending.functions, name, after) });
    return {
      list: async () => all(),
      read: async (names) => all().filter(({ name }) => names.includes(name)),
      create: async (created, replaces) => (replaces || !exists(created.name)) && edit(created.name, created),
      drop: async (name) => exists(name) && edit(name),
    };
  }

  #schemaStore(): SchemaStore {
    const edit = (name: string, after?: SchemaRow): true =>
      this.#change({ schemas: withEdit(this.#snapshot.schemas, this.#pending.schemas, name, after) });
    return {
      list: async () => [{ name: DEFAULT_SCHEMA, owner: null }, ...overlay(this.#snapshot.schemas, this.#pending.schemas).sort(byName)],
      create: async (name, owner, spelling) => !this.#hasSchema(name) && edit(name, { name, owner, spelling: spelling ?? null }),
      drop: async (name) => {
        checkDroppable(
          name,
          this.#tables().some((table) => splitTableName(table.name).schema === name),
        );
        return this.#hasSchema(name) && edit(name);
      },
    };
  }

  async #publish(id: string, publication: Publication): Promise<void> {
    const [table, earlier] = [this.#table(id), this.#pending.files.get(id)];
    const isExclusive =
      ['truncate', 'alter'].includes(publication.change) || (publication.change === 'overwrite' && this.#isolation === 'serializable');
    const columns = this.#snapshot.tables.get(id)?.columns ?? [];
    const changes = withPublication(earlier, { ...table, columns }, publication, isExclusive);
    // Fail early, since the commit would fail anyway.
    if (!(await areFilesCurrent(this.#db, changes.remove.slice(earlier?.remove.length)))) throw transactionConflict(table.name);
    this.#change({ files: new Map(this.#pending.files).set(id, changes) });
  }

  async #withFiles({ pastColumns: _, ...table }: TableRow): Promise<StoredTable> {
    const committed = this.#files.get(table.id) ?? (await filesAt(this.#db, table.id, table.version));
    this.#files.set(table.id, committed);
    const { add = [], remove = [] } = this.#pending.files.get(table.id) ?? {};
    const removed = new Set(remove);
    const kept = committed.filter(({ path }) => !removed.has(path));
    // A newer snapshot shows that another transaction rewrote the same file, so its rows would appear twice.
    if (kept.length + removed.size !== committed.length) throw transactionConflict(table.name);
    return { ...table, files: [...kept, ...add] };
  }

  /** The visible tables. A table that this transaction has altered still takes its version, and so its rows, from the newest snapshot. */
  #tables(): TableRow[] {
    const { tables } = this.#snapshot;
    const all = overlay(tables, this.#pending.tables).map((table) => ({ ...table, version: (tables.get(table.id) ?? table).version }));
    // A newer snapshot may contain a name that this transaction has also used. The transaction's tables come last, and win.
    return [...new Map(all.map((table) => [table.name, table])).values()];
  }

  #tableNamed(name: string): TableRow | undefined {
    return this.#tables().find((table) => table.name === name);
  }

  #table(id: string): TableRow {
    const table = this.#tables().find((each) => each.id === id);
    if (!table) throw new SqlError('UnknownTable', 'the table was dropped meanwhile');
    return table;
  }

  #hasSchema(name: string): boolean {
    return name === DEFAULT_SCHEMA || overlay(this.#snapshot.schemas, this.#pending.schemas).some((schema) => schema.name === name);
  }

  #checkNewName(name: string): void {
    const { schema } = splitTableName(name);
    if (!this.#hasSchema(schema)) throw noSchema(schema);
    if (this.#tableNamed(name)) throw tableExists(name);
  }

  #define(id: string, after: TableRow | undefined): void {
    this.#change({ tables: withEdit(this.#snapshot.tables, this.#pending.tables, id, after) });
  }

  #change(part: Partial<PendingChanges>): true {
    this.#pending = { ...this.#pending, ...part };
    return true;
  }

  #checkAge(): void {
    if (Date.now() - this.#beginMs <= AGE_HOURS_MAX * 3_600_000) return;
    throw new SqlError('TooLarge', `the transaction began more than ${AGE_HOURS_MAX} hours ago, so its files may be deleted`, {
      details: { hint: 'Roll it back, and begin another one.' },
    });
  }
}

const NEW_TABLE: Omit<TableRow, 'id' | 'name' | 'owner' | 'columns'> = {
  version: 0,
  partitionedBy: [],
  pastColumns: [],
  comment: null,
  query: null,
  dependsOn: [],
  spelling: null,
};

const byName = (a: { name: string }, b: { name: string }): number => (a.name < b.name ? -1 : 1);
