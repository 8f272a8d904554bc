/**
 * The tables as one SQL session sees them: through its transaction if one is open, or else directly. It also deletes the files that the session
 * uploaded (`store`) but did not publish in a table version.
 */
import { assertInvariant } from '../../base/assert.ts';
import { SqlError } from '../contract.ts';
import type { IsolationLevel } from '../session-contract.ts';
import type { TableFile } from './stored-table.ts';
import type { Catalogue, TableStore } from './table-store.ts';
import type { Transaction } from './transaction.ts';

export class SessionStore {
  /** A stable facade: prepared statements hold it, and may run in later transactions. */
  readonly store: TableStore;
  readonly #shared: TableStore;
  readonly #unpublished = new Set<string>();
  #transaction: Transaction | undefined;

  constructor(shared: TableStore) {
    this.#shared = shared;
    const current = (): Catalogue => this.#transaction?.catalogue ?? shared;
    const adding = (files: readonly TableFile[], work: () => Promise<void>): Promise<void> =>
      this.#transaction ? work() : this.#publishing(files, work);
    this.store = {
      ...shared,
      list: () => current().list(),
      read: (names) => current().read(names),
      areCurrent: (tables) => current().areCurrent(tables),
      readAt: (name, choice) => current().readAt(name, choice),
      states: (id) => current().states(id),
      store: async (id, files, signal) => {
        const stored = await shared.store(id, files, signal);
        for (const { path } of stored) this.#unpublished.add(path);
        return stored;
      },
      create: (table) => adding(table.files, () => current().create(table)),
      publish: (id, publication) => adding(publication.add, () => current().publish(id, publication)),
      createView: (view, replaces) => current().createView(view, replaces),
      alter: (id, alter) => current().alter(id, alter),
      rename: (id, to) => current().rename(id, to),
      comment: (id, text, column) => current().comment(id, text, column),
      drop: (name) => current().drop(name),
      get functions() {
        return current().functions;
      },
      get schemas() {
        return current().schemas;
      },
    };
  }

  get transaction(): Transaction | undefined {
    return this.#transaction;
  }

  async begin(isolation: IsolationLevel): Promise<Transaction> {
    this.#transaction = await this.#shared.begin(isolation);
    return this.#transaction;
  }

  /** Ends the transaction, even if the commit fails. */
  async commit(): Promise<void> {
    const transaction = this.#transaction;
    try {
      if (transaction) await this.#publishing(transaction.addedFiles, () => transaction.commit());
    } finally {
      await this.rollback();
    }
  }

  /** Ends the transaction if there is one. */
  async rollback(): Promise<void> {
    this.#transaction = undefined;
    await this.discardUnpublished();
  }

  /** Only call it while no statement runs and no transaction is open. */
  async discardUnpublished(): Promise<void> {
    const paths = [...this.#unpublished];
    this.#unpublished.clear();
    await this.#shared.discard(paths);
  }

  /** Only a SqlError proves that nothing was published. After a lost connection the commit may have succeeded, so its files must stay. */
  async #publishing(files: readonly TableFile[], publish: () => Promise<void>): Promise<void> {
    for (const { path } of files) assertInvariant(this.#unpublished.delete(path), `${path} was discarded before it was published`);
    try {
      await publish();
    } catch (error) {
      if (error instanceof SqlError) for (const { path } of files) this.#unpublished.add(path);
      throw error;
    }
  }
}
