/**
 * The tables as one SQL session sees them: through its transaction if one is open, or else directly. It also deletes the files that the session
 * uploaded (`store`) but did not publish in a table version.
 */
import { assertInvariant } from '../../base/assert.ts';
import { storedPathsOf } from '../../base/deletion-vectors.ts';
import { SqlError } from '../contract.ts';
import type { TableFile } from '../core/stored-table.ts';
import type { IsolationLevel } from '../session-contract.ts';
import type { Catalogue, TableStore } from './table-store.ts';
import { withTemporaryTables } from './temporary-tables.ts';
import type { Transaction } from './transaction.ts';

export class SessionStore {
  /** A stable facade: prepared statements hold it, and may run in later transactions. */
  readonly store: TableStore;
  readonly #shared: TableStore;
  readonly #unpublished = new Set<string>();
  readonly #temporary: Transaction;
  readonly #dropTemporary: () => void;
  /** Undoes the open transaction's changes of temporary tables. */
  #restoreTemporary: (() => void) | undefined;
  #transaction: Transaction | undefined;

  constructor(shared: TableStore) {
    this.#shared = shared;
    this.#temporary = shared.beginTemporary();
    this.#dropTemporary = this.#temporary.savepoint();
    const autocommitting: Catalogue = {
      ...shared,
      create: (table) => this.#publishing(table.files, () => shared.create(table)),
      publish: async (id, publication) => {
        if (!publication.changesNothing) await this.#publishing(publication.add, () => shared.publish(id, publication));
      },
    };
    const current = (): Catalogue => this.#transaction?.catalogue ?? autocommitting;
    this.store = {
      ...shared,
      ...withTemporaryTables(current, this.#temporary),
      store: async (id, files, signal, from) => {
        const stored = await shared.store(id, files, signal, from);
        for (const { path } of stored) this.#unpublished.add(path);
        return stored;
      },
      hold: async (names) => {
        const paths = await shared.hold(names);
        for (const path of paths) this.#unpublished.add(path);
        if (paths.length > 0) await this.#transaction?.skipCompactions();
        return paths;
      },
      get functions() {
        return current().functions;
      },
      get schemas() {
        return current().schemas;
      },
    };
  }

  get hasTemporaryTables(): boolean {
    return this.#temporary.definedIds.length > 0;
  }

  get transaction(): Transaction | undefined {
    return this.#transaction;
  }

  async begin(isolation: IsolationLevel): Promise<void> {
    this.#transaction = await this.#shared.begin(isolation);
    this.#restoreTemporary = this.#temporary.savepoint();
  }

  /** @returns a function that undoes all later changes of the open transaction */
  savepoint(): () => void {
    const [restorePermanent, restoreTemporary] = [this.#transaction?.savepoint(), this.#temporary.savepoint()];
    return () => {
      restorePermanent?.();
      restoreTemporary();
    };
  }

  /** Runs a statement of several steps in the open transaction, or else in its own. */
  async atomically<T>(work: () => Promise<T>): Promise<T> {
    if (this.#transaction) return work();
    await this.begin('repeatable read');
    try {
      const result = await work();
      await this.commit();
      return result;
    } finally {
      await this.rollback();
    }
  }

  async dropTemporaryTables(): Promise<void> {
    this.#dropTemporary();
    if (!this.#transaction) await this.discardUnpublished();
  }

  /** Ends the transaction, even if the commit fails. */
  async commit(): Promise<void> {
    const transaction = this.#transaction;
    try {
      if (transaction) await this.#publishing(transaction.addedFiles, () => transaction.commit());
      this.#restoreTemporary = undefined;
    } finally {
      await this.rollback();
    }
  }

  /** Ends the transaction if there is one. */
  async rollback(): Promise<void> {
    this.#restoreTemporary?.();
    this.#transaction = this.#restoreTemporary = undefined;
    await this.discardUnpublished();
  }

  /** Only call it while no statement runs and no transaction is open. */
  async discardUnpublished(): Promise<void> {
    const inUse = new Set(this.#temporary.addedFiles.flatMap(({ path }) => storedPathsOf(path)));
    const paths = [...this.#unpublished].filter((path) => !inUse.has(path));
    for (const path of paths) this.#unpublished.delete(path);
    await this.#shared.discard(paths);
  }

  /** Only a SqlError proves that nothing was published. After a lost connection the commit may have succeeded, so its files must stay. */
  async #publishing(files: readonly TableFile[], publish: () => Promise<void>): Promise<void> {
    for (const { path } of files) assertInvariant(this.#unpublished.has(path), `${path} was discarded before it was published`);
    // The data file of a vector is new if the same transaction has written it.
    const paths = files.flatMap(({ path }) => storedPathsOf(path)).filter((path) => this.#unpublished.delete(path));
    try {
      await publish();
    } catch (error) {
      if (error instanceof SqlError) for (const path of paths) this.#unpublished.add(path);
      throw error;
    }
  }
}
