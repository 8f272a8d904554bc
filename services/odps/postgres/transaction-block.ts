/**
 * A connection's transaction, following Postgres' rules. Every statement runs in one. Without `begin` it is implicit, and ends with the simple query
 * or with the extended protocol's Sync message. It covers tables, settings and cursors.
 */
import { reasonOf } from '../../base/errors.ts';
import { SqlError } from '../contract.ts';
import type { IsolationLevel, SqlSession, SqlTransaction } from '../session-contract.ts';
import type { Cursors } from './cursors.ts';
import { isTransactionMode, TRANSACTION_MODES, type TransactionMode } from './known-settings.ts';
import { PostgresError } from './postgres-error.ts';
import type { TransactionState } from './server-messages.ts';
import type { SessionSettings } from './session-settings.ts';

/** `single` is an implicit transaction that is known to have only one statement. */
type State = 'none' | 'single' | 'implicit' | 'explicit' | 'failed';

interface Savepoint {
  readonly name: string;
  /** Undefined if the savepoint predates the engine's transaction. */
  readonly restoreTables: (() => void) | undefined;
  readonly restoreSettings: () => void;
  readonly closeLaterCursors: () => Promise<void>;
}

export interface BlockOptions {
  readonly engine: Pick<SqlSession, 'begin'>;
  readonly settings: SessionSettings;
  readonly cursors: Cursors;
  warn(error: PostgresError): void;
}

export class TransactionBlock {
  readonly #options: BlockOptions;
  #state: State = 'none';
  /** The SQL engine's transaction, which covers the tables. It starts with the first query, because the isolation level can change until then. */
  #tables: { transaction: SqlTransaction; restore: () => void } | undefined;
  #restoreSettings = (): void => {};
  #savepoints: Savepoint[] = [];

  constructor(options: BlockOptions) {
    this.#options = options;
  }

  /** The status sent in ReadyForQuery. */
  get status(): TransactionState {
    return this.#state === 'explicit' ? 'T' : this.#state === 'failed' ? 'E' : 'I';
  }

  /** Whether further statements can follow in the same transaction. */
  get isBlock(): boolean {
    return this.#state !== 'none' && this.#state !== 'single';
  }

  get hasSnapshot(): boolean {
    return this.#tables !== undefined;
  }

  /** `isLast`: no statement follows in the same implicit transaction. */
  startStatement(isLast: boolean): void {
    if (this.#state === 'none') this.#start(isLast ? 'single' : 'implicit');
  }

  /** Call it before reading any table. A single statement needs no engine transaction, unless it is serializable. */
  async takeSnapshot(): Promise<void> {
    const level = this.#options.settings.get('transaction_isolation');
    if (this.#tables || !(this.isBlock || (this.#state === 'single' && level === 'serializable'))) return;
    const isolation = (level === 'read uncommitted' ? 'read committed' : level) as IsolationLevel;
    const transaction = await this.#options.engine.begin(isolation);
    this.#tables = { transaction, restore: transaction.savepoint() };
  }

  /** Earlier statements of an implicit transaction become part of this one. */
  begin(): void {
    if (this.#state === 'explicit')
      this.#options.warn(new PostgresError('activeTransaction', 'there is already a transaction in progress'));
    this.#state = 'explicit';
  }

  /** `chains`: AND CHAIN, which starts another transaction with the same modes. @returns whether it committed or rolled back */
  async end(wanted: 'commit' | 'rollback', chains: boolean): Promise<'commit' | 'rollback'> {
    const { settings, warn } = this.#options;
    if (chains) this.#checkExplicit(`${wanted} and chain`);
    if (this.status === 'I') warn(new PostgresError('noActiveTransaction', 'there is no transaction in progress'));
    const action = this.#state === 'failed' ? 'rollback' : wanted;
    const modes = TRANSACTION_MODES.map((name) => [name, settings.get(name)] as const);
    await (action === 'commit' ? this.#commit() : this.#rollback());
    if (chains) {
      this.#start('explicit');
      for (const [name, value] of modes) settings.set(name, value, true);
    }
    return action;
  }

  async commitImplicit(): Promise<void> {
    if (this.#state === 'single' || this.#state === 'implicit') await this.#commit();
  }

  /** After an error, an explicit transaction accepts only commit or rollback, and an implicit one is rolled back. */
  async fail(): Promise<void> {
    if (this.status !== 'I') this.#state = 'failed';
    else if (this.#state !== 'none') await this.#rollback();
  }

  /** An undefined value restores the default. */
  set(name: string, value: string | undefined, isLocal: boolean): void {
    const { settings, warn } = this.#options;
    const isMode = isTransactionMode(name);
    if (isMode) this.#checkMode(name, settings.parse(name, value));
    settings.set(name, value, isLocal || isMode);
    if ((isLocal || isMode) && !this.isBlock)
      warn(new PostgresError('noActiveTransaction', `SET ${isMode ? 'TRANSACTION' : 'LOCAL'} can only be used in transaction blocks`));
  }

  savepoint(name: string): void {
    this.#checkExplicit('savepoint');
    const { settings, cursors } = this.#options;
    this.#savepoints.push({
      name,
      restoreTables: this.#tables?.transaction.savepoint(),
      restoreSettings: settings.savepoint(),
      closeLaterCursors: cursors.savepoint(),
    });
  }

  release(name: string): void {
    this.#checkExplicit('release savepoint');
    this.#savepoints.length = this.#find(name);
  }

  async rollbackTo(name: string): Promise<void> {
    this.#checkExplicit('rollback to savepoint');
    this.#savepoints.length = this.#find(name) + 1;
    const { restoreTables = this.#tables?.restore, restoreSettings, closeLaterCursors } = this.#savepoints.at(-1)!;
    restoreTables?.();
    restoreSettings();
    await closeLaterCursors();
    this.#state = 'explicit';
  }

  #start(state: State): void {
    this.#state = state;
    this.#restoreSettings = this.#options.settings.savepoint();
    this.#options.settings.startTransaction();
  }

  async #commit(): Promise<void> {
    try {
      await this.#tables?.transaction.commit();
    } catch (error) {
      await this.#rollback();
      throw error instanceof SqlError ? error : outcomeUnknown(error);
    }
    await this.#finish('commit');
  }

  async #rollback(): Promise<void> {
    await this.#tables?.transaction.rollback();
    this.#restoreSettings();
    await this.#finish('rollback');
  }

  async #finish(action: 'commit' | 'rollback'): Promise<void> {
    this.#state = 'none';
    this.#tables = undefined;
    this.#savepoints = [];
    this.#options.settings.endTransaction();
    await this.#options.cursors.endTransaction(action);
  }

  /** Modes can change only before the first query or savepoint, except that a transaction can always become read-only. */
  #checkMode(name: TransactionMode, value: string): void {
    if (value === this.#options.settings.get(name) || (name === 'transaction_read_only' && value === 'on')) return;
    if (this.hasSnapshot || this.#savepoints.length > 0)
      throw new PostgresError('activeTransaction', `${name} must be set before any query or savepoint of the transaction`);
  }

  #checkExplicit(statement: string): void {
    if (this.status === 'I')
      throw new PostgresError('noActiveTransaction', `${statement.toUpperCase()} can only be used in transaction blocks`);
  }

  /** Index of the latest savepoint with this name. */
  #find(name: string): number {
    const index = this.#savepoints.findLastIndex((savepoint) => savepoint.name === name);
    if (index < 0) throw new PostgresError('unknownSavepoint', `savepoint "${name}" does not exist`);
    return index;
  }
}

const outcomeUnknown = (cause: unknown): PostgresError =>
  new PostgresError(
    'commitOutcomeUnknown',
    'the catalogue did not confirm the commit, so the transaction is either stored whole or not at all',
    { detail: reasonOf(cause), hint: 'Check whether its changes are there before you run it again.', cause },
  );
