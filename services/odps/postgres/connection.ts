import type { DuckDBValue } from '@duckdb/node-api';
import { splitStatements, TOO_LARGE_HINT } from '../core/split-statements.ts';
import type { Token } from '../core/sql-tokens.ts';
import type { MeasureQuery } from '../measure-queries.ts';
import type { SqlEngine, SqlUser } from '../session-contract.ts';
import type { Answer, Statement } from './answer.ts';
import { asDescribed } from './as-described.ts';
import { type ClientMessage, type Formats, readClientMessage } from './client-messages.ts';
import { ClientSession } from './client-session.ts';
import { receiveCopy } from './copy-in/receive-copy.ts';
import { toPostgresError } from './engine-error.ts';
import type { Inbox } from './inbox.ts';
import { QUOTA_GROUP, searchedSchemas } from './known-settings.ts';
import type { Frame } from './message-frames.ts';
import type { Outbox } from './outbox.ts';
import { parameterValue } from './parameters.ts';
import { PostgresError, SQL_STATES } from './postgres-error.ts';
import { sendCopy, sendRows } from './send-rows.ts';
import {
  formatOf,
  writeBindComplete,
  writeCloseComplete,
  writeColumns,
  writeCopyStart,
  writeEmptyQuery,
  writeError,
  writeNoData,
  writeParameterStatus,
  writeParameterTypes,
  writeParseComplete,
  writeReady,
} from './server-messages.ts';
import { SessionSettings } from './session-settings.ts';

/** A statement bound to its parameter values. `statement` is undefined for an empty query. */
interface Portal {
  readonly statement: Statement | undefined;
  readonly values: readonly DuckDBValue[];
  readonly formats: Formats;
  answer?: Answer;
}

/** The idle timeouts outside and inside a transaction. */
const IDLE = {
  outside: { setting: 'idle_session_timeout', state: 'idleSession' },
  inside: { setting: 'idle_in_transaction_session_timeout', state: 'idleInTransaction' },
} as const;

const isSimpleQuery = (message: ClientMessage): boolean => message.kind === 'query' || (message.kind === 'oversized' && message.isQuery);

/** `inbox` reads the client's messages and `outbox` buffers the replies. `measure` records the metrics of a query. */
export interface ConnectionOptions {
  readonly inbox: Inbox;
  readonly outbox: Outbox;
  readonly measure: MeasureQuery;
  readonly messageBytesMax: number;
}

/** Handles a Postgres client's messages after startup, in the simple and the extended protocol. Status `I`: outside an explicit transaction. */
export class Connection {
  readonly #options: ConnectionOptions;
  readonly #session: ClientSession;
  readonly #settings: SessionSettings;
  readonly #statements = new Map<string, Statement | undefined>();
  readonly #portals = new Map<string, Portal>();
  /** Aborts the running statement. It is replaced after each abort. */
  #abort = new AbortController();
  #isBusy = false;
  #isStopping = false;
  /** After an error, messages are skipped up to the next Sync message. */
  #isSkipping = false;
  #readAhead: ClientMessage | undefined;

  private constructor(options: ConnectionOptions, session: ClientSession, settings: SessionSettings) {
    this.#options = options;
    this.#session = session;
    this.#settings = settings;
  }

  /** `parameters` come from the client's startup message. */
  static async open(
    engine: SqlEngine,
    user: SqlUser,
    parameters: ReadonlyMap<string, string>,
    options: ConnectionOptions,
  ): Promise<Connection> {
    const { outbox, measure } = options;
    const settings = new SessionSettings(user.name);
    for (const warning of settings.start(parameters)) writeError(outbox, warning, 'WARNING');
    const session = new ClientSession({
      engine: await engine
        .open({
          ...user,
          quotaGroup: () => settings.get(QUOTA_GROUP),
          searchPath: () => searchedSchemas(settings.get('search_path')),
          isReadOnly: () => settings.get('transaction_read_only') === 'on',
        })
        .catch((error) => Promise.reject(toPostgresError(error))),
      measure,
      user: user.name,
      settings,
      database: parameters.get('database') || user.name,
      deallocate: (name) => connection.#deallocate(name),
      receiveCopy: (columns, isBinary) => connection.#receiveCopy(columns, isBinary),
      warn: (error, severity = 'WARNING') => {
        if (settings.wants(severity)) writeError(outbox, error, severity);
      },
    });
    const connection = new Connection(options, session, settings);
    connection.#reportSettings();
    return connection;
  }

  /** Cancels the running statement with this error. Does nothing if the connection is idle. */
  cancel(reason = new PostgresError('queryCancelled', 'canceling statement due to user request')): void {
    if (!this.#isBusy) return;
    this.#abort.abort(reason);
  }

  /** Closes the connection once it is idle. @returns false if it is still busy */
  stop(): boolean {
    this.#isStopping = true;
    return !this.#isBusy;
  }

  /** Handles messages until the client disconnects or the server stops. */
  async serve(): Promise<void> {
    const { outbox } = this.#options;
    await this.#ready();
    while (!this.#isStopping) {
      const message: ClientMessage = this.#readAhead ?? (await this.#receive());
      if (message.kind === 'terminate') return;
      // Read ahead: only the next message shows whether this statement ends its transaction. A client can't expect a reply before sending one.
      this.#readAhead = message.kind === 'execute' && !this.#isSkipping ? await this.#receive() : undefined;
      // After a copy has failed, the rest of its data still arrives.
      if (message.kind === 'copy' || (this.#isSkipping && message.kind !== 'sync')) continue;
      this.#isBusy = true;
      await this.#answer(message, this.#readAhead?.kind === 'sync');
      // Between messages of the extended protocol, the client's request is still in progress.
      this.#isBusy = message.kind !== 'sync' && !isSimpleQuery(message);
    }
    writeError(outbox, new PostgresError('adminShutdown', 'terminating connection because the server stops'), 'FATAL');
    await outbox.flush();
  }

  async close(): Promise<void> {
    this.#abort.abort(new PostgresError('queryCancelled', 'the client has disconnected'));
    await this.#session.close();
  }

  async #receive(): Promise<ClientMessage> {
    const { inbox, messageBytesMax } = this.#options;
    const { setting, state } = IDLE[this.#session.transaction.status === 'I' ? 'outside' : 'inside'];
    const timeoutMs = this.#isBusy ? 0 : this.#settings.timeoutMs(setting);
    let timer: NodeJS.Timeout | undefined;
    const frame = await new Promise<Frame | undefined>((resolve, reject) => {
      if (timeoutMs > 0) timer = setTimeout(() => reject(new PostgresError(state, `terminating connection due to ${setting}`)), timeoutMs);
      inbox.next(true, messageBytesMax, 'skip').then(resolve, reject);
    }).finally(() => clearTimeout(timer));
    if (frame?.skippedBytes && frame.type !== 'd') return { kind: 'oversized', bytes: frame.skippedBytes, isQuery: frame.type === 'Q' };
    return frame ? readClientMessage(frame.type, frame.body) : { kind: 'terminate' };
  }

  async *#receiveCopy(columns: number, isBinary: boolean): AsyncGenerator<Buffer> {
    const { inbox, outbox, messageBytesMax } = this.#options;
    // A Sync or Flush that follows the statement is ignored. Data that was read ahead would be lost.
    if (this.#readAhead && !['sync', 'flush'].includes(this.#readAhead.kind))
      throw new PostgresError('protocolViolation', 'COPY from stdin must be followed by Sync or Flush');
    this.#readAhead = undefined;
    writeCopyStart(outbox, 'in', columns, isBinary);
    await outbox.flush();
    yield* receiveCopy(inbox, messageBytesMax, this.#abort.signal);
  }

  /** `isLast`: a Sync message follows. */
  async #answer(message: ClientMessage, isLast: boolean): Promise<void> {
    const { outbox } = this.#options;
    const { transaction } = this.#session;
    try {
      await (message.kind === 'query' ? this.#query(message.sql) : this.#timed(() => this.#handle(message, isLast)));
    } catch (error) {
      const found = toPostgresError(error);
      // Never report an unknown commit outcome as a cancellation, which would imply that nothing was stored.
      const isCancelled = this.#abort.signal.aborted && found.sqlState !== SQL_STATES.commitOutcomeUnknown;
      const reported = isCancelled ? this.#abort.signal.reason : found;
      if (message.kind === 'password') throw reported;
      await transaction.fail();
      writeError(outbox, reported);
      this.#isSkipping = !isSimpleQuery(message);
      // A client may wait for the error before it sends Sync.
      await outbox.flush();
    } finally {
      if (this.#abort.signal.aborted) this.#abort = new AbortController();
    }
    if (!isSimpleQuery(message) && message.kind !== 'sync') return message.kind === 'flush' ? outbox.flush() : outbox.flushIfLong();
    this.#isSkipping = false;
    // Outside a transaction, portals don't outlive the request.
    if (transaction.status === 'I') await this.#closePortals();
    await this.#ready();
  }

  async #ready(): Promise<void> {
    const { outbox } = this.#options;
    this.#reportSettings();
    writeReady(outbox, this.#session.transaction.status);
    await outbox.flush();
  }

  #reportSettings(): void {
    for (const [name, value] of this.#settings.takeReports()) writeParameterStatus(this.#options.outbox, name, value);
  }

  async #timed(work: () => Promise<void>): Promise<void> {
    const timeoutMs = this.#settings.timeoutMs('statement_timeout');
    const onTimeout = (): void => this.cancel(new PostgresError('queryCancelled', 'canceling statement due to statement timeout'));
    const timer = timeoutMs > 0 ? setTimeout(onTimeout, timeoutMs) : undefined;
    await work().finally(() => clearTimeout(timer));
  }

  async #handle(message: ClientMessage, isLast: boolean): Promise<void> {
    switch (message.kind) {
      case 'parse':
        return this.#parse(message);
      case 'bind':
        return this.#bind(message);
      case 'describe':
        return this.#describe(message);
      case 'execute':
        return this.#execute(message.portal, message.rowsMax, isLast);
      case 'sync':
        return this.#session.transaction.commitImplicit();
      case 'close':
        if (message.what === 'portal') await this.#closePortal(message.name);
        else this.#deallocate(message.name);
        return writeCloseComplete(this.#options.outbox);
      case 'oversized': {
        const reason = `the statement or its parameters have ${message.bytes} bytes, and at most ${this.#options.messageBytesMax} are allowed`;
        throw new PostgresError('limitExceeded', reason, { hint: TOO_LARGE_HINT });
      }
      case 'password':
        throw new PostgresError('protocolViolation', 'the client has already proved its password');
      default:
        return undefined;
    }
  }

  /** Runs a simple query. Its statements form one implicit transaction, and the first error stops them. */
  async #query(sql: string): Promise<void> {
    let isEmpty = true;
    for (const { tokens, isLast } of splitStatements(sql)) {
      isEmpty = false;
      await this.#timed(() => this.#runSimple(sql, tokens, isLast));
    }
    if (isEmpty) writeEmptyQuery(this.#options.outbox);
    await this.#session.transaction.commitImplicit();
  }

  async #runSimple(sql: string, tokens: readonly Token[], isLast: boolean): Promise<void> {
    const { outbox } = this.#options;
    const { transaction } = this.#session;
    transaction.startStatement(isLast);
    const statement = await this.#session.prepare({ original: sql, tokens, types: [], signal: this.#abort.signal, runsAtOnce: true });
    try {
      if (statement.parameters.length > 0) throw new PostgresError({ sqlState: '42P02' }, 'there is no parameter $1');
      const answer = await statement.run([], this.#abort.signal);
      try {
        if (answer.copy) return await sendCopy(outbox, answer);
        if (answer.columns.length > 0) writeColumns(outbox, answer.columns, []);
        // Commit first, so that a failed commit replaces the last statement's reply.
        else if (isLast) await transaction.commitImplicit();
        await sendRows(outbox, answer, [], Number.POSITIVE_INFINITY);
      } finally {
        await answer.rows.close();
      }
    } finally {
      statement.close();
    }
  }

  async #parse({ name, sql, types }: Extract<ClientMessage, { kind: 'parse' }>): Promise<void> {
    if (name !== '' && this.#statements.has(name)) {
      throw new PostgresError('duplicateStatement', `prepared statement "${name}" already exists`);
    }
    const [first] = splitStatements(sql);
    if (first && !first.isLast) throw new PostgresError('syntaxError', 'cannot insert multiple commands into a prepared statement');
    const statement = first && (await this.#session.prepare({ original: sql, tokens: first.tokens, types, signal: this.#abort.signal }));
    this.#deallocate(name);
    this.#statements.set(name, statement);
    writeParseComplete(this.#options.outbox);
  }

  async #bind({ portal, statement: name, formats, values, resultFormats }: Extract<ClientMessage, { kind: 'bind' }>): Promise<void> {
    const statement = this.#statement(name);
    const parameters = statement?.parameters ?? [];
    if (values.length !== parameters.length) {
      throw new PostgresError(
        'protocolViolation',
        `bind message supplies ${values.length} parameters, but the statement needs ${parameters.length}`,
      );
    }
    await this.#closePortal(portal);
    this.#portals.set(portal, {
      statement,
      values: values.map((value, i) => parameterValue(value, parameters[i]!, formatOf(formats, i) === 1)),
      formats: resultFormats,
    });
    writeBindComplete(this.#options.outbox);
  }

  #describe({ what, name }: Extract<ClientMessage, { kind: 'describe' | 'close' }>): void {
    const { outbox } = this.#options;
    if (what === 'portal' && !this.#portals.has(name)) return writeColumns(outbox, this.#session.cursorColumns(name), []);
    const portal = what === 'portal' ? this.#portal(name) : undefined;
    const statement = portal ? portal.statement : this.#statement(name);
    if (!portal) {
      writeParameterTypes(
        outbox,
        (statement?.parameters ?? []).map(({ type }) => type),
      );
    }
    if (statement && statement.columns.length > 0) writeColumns(outbox, statement.columns, portal?.formats ?? []);
    else writeNoData(outbox);
  }

  async #execute(name: string, rowsMax: number, isLast: boolean): Promise<void> {
    const { outbox } = this.#options;
    const portal = this.#portal(name);
    if (!portal.statement) return writeEmptyQuery(outbox);
    this.#session.transaction.startStatement(isLast);
    portal.answer ??= await asDescribed(await portal.statement.run(portal.values, this.#abort.signal), portal.statement.columns);
    if (portal.answer.copy) await sendCopy(outbox, portal.answer);
    else await sendRows(outbox, portal.answer, portal.formats, rowsMax || Number.POSITIVE_INFINITY);
  }

  #statement(name: string): Statement | undefined {
    if (!this.#statements.has(name)) throw new PostgresError('unknownStatement', `prepared statement "${name}" does not exist`);
    return this.#statements.get(name);
  }

  #portal(name: string): Portal {
    const portal = this.#portals.get(name);
    if (!portal) throw new PostgresError('unknownCursor', `portal "${name}" does not exist`);
    return portal;
  }

  #deallocate(name: string | undefined): boolean {
    const names = name === undefined ? [...this.#statements.keys()] : [name];
    for (const each of names) this.#statements.get(each)?.close();
    return names.map((each) => this.#statements.delete(each)).every((found) => found);
  }

  async #closePortal(name: string): Promise<void> {
    const portal = this.#portals.get(name);
    this.#portals.delete(name);
    await portal?.answer?.rows.close();
  }

  async #closePortals(): Promise<void> {
    for (const name of this.#portals.keys()) await this.#closePortal(name);
  }
}
