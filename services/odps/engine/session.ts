import { isDeepStrictEqual } from 'node:util';
import type { DuckDBValue } from '@duckdb/node-api';
import { hasCode, messageOf } from '../../base/errors.ts';
import { type SuggestedTypes, suggestionOf, withSuggestedTypes } from '../../datasets/client.ts';
import { SqlError } from '../contract.ts';
import { isCatalogueIdentifier } from '../core/catalogue-names.ts';
import type { Change } from '../core/change.ts';
import { EditedSql } from '../core/edited-sql.ts';
import { heldTables } from '../core/held-tables.ts';
import { readValuesInsert } from '../core/plain-values.ts';
import { readChange } from '../core/read-change.ts';
import { type Explanation, readExplain } from '../core/read-explain.ts';
import { readListing } from '../core/read-listing.ts';
import { DEFAULT_SCHEMA } from '../core/table-name.ts';
import {
  type IsolationLevel,
  noRows,
  type PreparedSql,
  type PrepareOptions,
  type SqlAnswer,
  type SqlSession,
  type SqlTransaction,
  type SqlUser,
} from '../session-contract.ts';
import type { OnStageProgress, QueryRequest } from '../stages/run-stages.ts';
import { SessionStore } from '../store/session-store.ts';
import type { TableStore } from '../store/table-store.ts';
import { findInsertTarget, prepareValuesInsert, type ValuesContext } from './changes/insert-values.ts';
import { prepareChange } from './changes/prepare-change.ts';
import { sqlErrorOf } from './errors.ts';
import { explainQuery, planColumns } from './explain-query.ts';
import { InsertBuffer } from './insert-buffer.ts';
import { type OpenQuery, openQuery, type QueryOptions, type QueryServices } from './open-query.ts';
import { isOtsTable } from './open-source.ts';
import { qualifyNames } from './qualify-names.ts';
import { actionOf, recordingChange, recordingRefusal } from './record-statement.ts';
import { builtInFunctionEdits } from './resolve-names.ts';
import { runQuery, streamResult } from './run-query.ts';
import { watchScratch } from './watch-scratch.ts';

/** Runs a query and leaves its result in RESULT_TABLE. */
type RunQuery = (query: OpenQuery, values: readonly DuckDBValue[], signal: AbortSignal) => Promise<void>;

interface PrepareContext {
  signal: AbortSignal;
  runsAtOnce: boolean;
  /** The statement is an `insert … values`, which reads no table. */
  isBuffered: boolean;
}

/** A prepared query. Each run needs its own `OpenQuery` (a DuckDB connection with the query's tables); `first` was opened to describe the columns. */
export interface PreparedQuery {
  first: OpenQuery;
  /** @returns the open query, which holds the result */
  run(values: readonly DuckDBValue[], signal: AbortSignal): Promise<OpenQuery>;
  close(): void;
}

/**
 * A client's SQL session. Its statements run one at a time, but several of their results can be read concurrently. A *change* is a DDL or DML
 * statement. `runsAtOnce` means that the client has already requested the run when it prepares a statement.
 */
export class Session implements SqlSession {
  readonly #services: () => Promise<QueryServices>;
  readonly #cluster: string;
  readonly #scratchDirectory: string;
  readonly #tables: SessionStore;
  readonly #inserts: InsertBuffer;
  readonly #user: SqlUser;
  readonly #onProgress: OnStageProgress | undefined;
  readonly #closing = new AbortController();
  readonly #openQueries = new Set<OpenQuery>();
  readonly #pendingWork = new Set<Promise<unknown>>();
  /** Incremented by each change and transaction end in this session. Catalogue lookups from an earlier epoch may be stale. */
  #epoch = 0;
  #busySinceMs = 0;

  /** For how long the session has had a statement or a transaction without a break. A query has fetched its files when its run ends. */
  get busyMs(): number {
    return this.#pendingWork.size > 0 || this.#tables.transaction ? performance.now() - this.#busySinceMs : 0;
  }

  /** @param services opens DuckDB on first use */
  constructor(
    services: () => Promise<QueryServices>,
    { cluster, store, scratchDirectory }: Pick<QueryServices, 'cluster' | 'store' | 'scratchDirectory'>,
    user: SqlUser,
    onProgress?: OnStageProgress,
  ) {
    this.#cluster = cluster;
    this.#scratchDirectory = scratchDirectory;
    this.#tables = new SessionStore(store);
    this.#services = async () => ({ ...(await services()), store: this.#tables.store });
    this.#inserts = new InsertBuffer(scratchDirectory);
    this.#user = user;
    this.#onProgress = onProgress;
  }

  async begin(isolation: IsolationLevel): Promise<SqlTransaction> {
    await this.#tracked(this.#tables.begin(isolation));
    return {
      savepoint: () => {
        const [restore, restoreInserts] = [this.#tables.savepoint(), this.#inserts.savepoint()];
        return () => {
          restoreInserts();
          this.#inNewEpoch(restore);
        };
      },
      // A commit takes no abort signal, so it is never reported as cancelled.
      commit: async () => {
        if (this.#closing.signal.aborted) throw new SqlError('Cancelled', 'the transaction was rolled back, because the server stops');
        await this.#tracked(this.#inNewEpoch(() => this.#commit()));
      },
      rollback: () => this.#tracked(this.#inNewEpoch(() => this.#rollback())),
    };
  }

  async #commit(): Promise<void> {
    try {
      await this.#flush(this.#closing.signal).catch((cause) => {
        throw cause instanceof SqlError
          ? cause
          : new SqlError('Cancelled', `the transaction was rolled back: ${messageOf(cause)}`, { cause });
      });
      await this.#tables.commit();
    } finally {
      await this.#rollback();
    }
  }

  async #rollback(): Promise<void> {
    await this.#inserts.clear();
    await this.#tables.rollback();
  }

  async #flush(signal: AbortSignal): Promise<void> {
    this.#inserts.forgetTargets();
    if (!this.#inserts.isEmpty) await this.#inNewEpoch(async () => this.#inserts.flush(await this.#services(), signal));
  }

  prepare(sql: string, signal?: AbortSignal, options: PrepareOptions = {}): Promise<PreparedSql> {
    const insert = readValuesInsert(sql);
    const prepare = (signal?: AbortSignal) => this.#prepareInEngine(sql, signal, options, insert !== undefined);
    if (!insert) return prepare(signal);
    const context: ValuesContext = {
      buffer: () => this.#tables.transaction && this.#inserts,
      user: this.#user,
      prepare,
      findTarget: (signal) =>
        this.#statement(signal, true, async () =>
          findInsertTarget({ services: await this.#services(), user: this.#user }, (await this.#qualify(sql)).sql),
        ),
      admit: async (change, signal) => {
        this.#checkAllowed(change);
        if (this.#inserts.isFull) await this.#runCancellable(signal, (signal) => this.#flush(signal));
        await recordingChange(this.#user, change, this.#cluster, Promise.resolve());
        this.#tables.transaction!.isObserved = true;
      },
    };
    return prepareValuesInsert(context, sql, insert, signal, options);
  }

  /** Each run resolves the names of tables again, because the search path and the tables on it can change. */
  #prepareInEngine(
    sql: string,
    signal: AbortSignal | undefined,
    { runsAtOnce = false }: PrepareOptions,
    isBuffered: boolean,
  ): Promise<PreparedSql> {
    return this.#statement(signal, isBuffered, async (signal) => {
      let qualified = await this.#qualify(sql);
      let prepared = await this.#prepareQualified(qualified, { signal, runsAtOnce, isBuffered });
      // The keyword `default` is replaced at prepare time, and a column's default can change too.
      const mayHaveDefault = !runsAtOnce && /\bdefault\b/i.test(sql) && readChange(sql) !== undefined;
      const run: PreparedSql['run'] = async (values, signal, input) => {
        const current = runsAtOnce ? qualified : await this.#qualify(sql);
        if (current.sql !== qualified.sql || mayHaveDefault) {
          const next = await this.#prepareQualified(current, { signal, runsAtOnce: true, isBuffered });
          prepared.close();
          [qualified, prepared] = [current, next];
        }
        try {
          return await prepared.run(values, signal, input).catch(relocating(qualified));
        } finally {
          if (this.#tables.transaction) this.#tables.transaction.isObserved = true;
        }
      };
      return {
        ...prepared,
        run: (values, signal, input) => this.#statement(signal, isBuffered, (signal) => run(values, signal, input)),
        close: () => prepared.close(),
      };
    });
  }

  async dropTemporaryTables(): Promise<void> {
    await this.#runCancellable(undefined, (signal) => this.#flush(signal));
    return this.#inNewEpoch(() => this.#tables.dropTemporaryTables());
  }

  async close(): Promise<void> {
    this.#closing.abort();
    // A connection may be closed only after DuckDB has stopped using it.
    await Promise.allSettled(this.#pendingWork);
    await Promise.all([...this.#openQueries].map((query) => this.#close(query)));
    await this.#rollback();
    await this.#tables.dropTemporaryTables();
  }

  /** Resolves the names of tables, and those of Postgres functions that the user has not defined. */
  async #qualify(sql: string): Promise<EditedSql> {
    const path = this.#user.searchPath?.() ?? [DEFAULT_SCHEMA];
    const isPlain = isDeepStrictEqual(path, [DEFAULT_SCHEMA]) && !this.#tables.hasTemporaryTables;
    const edits = isPlain ? [] : await qualifyNames(await this.#services(), sql, path);
    return new EditedSql(sql, 0, sql.length, [...edits, ...(await builtInFunctionEdits(this.#tables.store, sql))]);
  }

  #prepareQualified(qualified: EditedSql, context: PrepareContext): Promise<PreparedSql> {
    const { sql } = qualified;
    const explanation = readExplain(sql);
    const change = explanation ? undefined : readChange(sql);
    const preparing = change
      ? this.#prepareChange(change, sql, context)
      : this.#prepareQuery(explanation?.query ?? sql, context, explanation);
    return recordingRefusal(this.#user, change ? actionOf(change) : explanation ? 'explain' : 'select', preparing).catch(
      relocating(qualified),
    );
  }

  async #prepareQuery(sql: string, context: PrepareContext, explanation?: Explanation): Promise<PreparedSql> {
    const runOne: RunQuery | undefined =
      explanation && (async (query, values, signal) => explainQuery(query, explanation, await this.#services(), values, signal));
    const { first, run, close } = await this.#prepareRuns(sql, context, undefined, runOne);
    const columns = explanation ? await planColumns() : first.columns;
    return {
      parameters: first.parameters,
      columns,
      run: async (values, signal) => {
        const query = await recordingRefusal(this.#user, 'select', run(values, signal));
        const answer = await streamResult(query, explanation ? columns : query.columns, signal);
        return { ...answer, ...(explanation ? { command: 'EXPLAIN' } : {}), rows: this.#closingAfter(query, answer.rows, signal) };
      },
      close,
    };
  }

  async #prepareChange(change: Change, sql: string, context: PrepareContext): Promise<PreparedSql> {
    const services = await this.#services();
    const prepared = await prepareChange(
      {
        services,
        user: this.#user,
        sql,
        prepareQuery: (query, options, signal = context.signal) =>
          this.#prepareRuns(query.sql, { ...context, signal }, options).catch((error) => Promise.reject(query.relocated(error))),
        atomically: (work) => this.#tables.atomically(work),
        close: (query) => this.#close(query),
        buffer: () => (context.isBuffered && this.#tables.transaction ? this.#inserts : undefined),
      },
      change,
    );
    return {
      ...prepared,
      columns: prepared.columns ?? [],
      run: async (values, signal, input) => {
        this.#checkAllowed(change);
        try {
          const held = heldTables(change, this.#tables.transaction !== undefined);
          if (held.length > 0) await services.store.hold(held);
          const { result, ...outcome } = await recordingChange(this.#user, change, services.cluster, prepared.run(values, signal, input));
          if (!result) return { columns: [], rows: noRows(), ...outcome };
          // The change may be committed, so a cancellation must not make it look failed.
          const { notes: _, rows, ...answer } = await streamResult(result, result.columns, this.#closing.signal);
          return { ...answer, rows: this.#closingAfter(result, rows, this.#closing.signal), ...outcome };
        } finally {
          this.#epoch++;
          if (!this.#tables.transaction) await this.#tables.discardUnpublished();
        }
      },
    };
  }

  #checkAllowed(change: Change): void {
    if (this.#user.isReadOnly?.())
      throw new SqlError('ReadOnly', `cannot execute ${actionOf(change).toUpperCase()} in a read-only transaction`);
  }

  #inNewEpoch<T>(change: () => T): T {
    this.#epoch++;
    return change();
  }

  /** Prepares a query for repeated runs. The first run reuses `first`, unless a table has changed since. Later runs open the query again. */
  async #prepareRuns(
    sql: string,
    { signal, runsAtOnce }: PrepareContext,
    options?: QueryOptions,
    runOne: RunQuery = this.#runLocallyOrAsJob(sql),
  ): Promise<PreparedQuery> {
    let types: SuggestedTypes = {};
    const open = (signal: AbortSignal) => this.#openQuery(sql, types, signal, options);
    const epoch = this.#epoch;
    const first = await open(signal);
    let unusedQuery: OpenQuery | undefined = first;
    // There is no way to tell whether OTS items, or a list of tables, change between preparing and running.
    const isListing = readListing(sql) !== undefined || first.views.some(({ name }) => isCatalogueIdentifier(name));
    const mayBeStale = !runsAtOnce && (first.tables.some(isOtsTable) || isListing);
    const run = async (query: OpenQuery, values: readonly DuckDBValue[], signal: AbortSignal): Promise<OpenQuery> => {
      try {
        this.#tables.transaction?.addReads(query.stored);
        await runOne(query, values, signal);
        return query;
      } catch (error) {
        await this.#close(query);
        // Types of large files are inferred from samples. If a later value doesn't fit, retry with the type that it needs.
        const correctedTypes = withSuggestedTypes(types, suggestionOf(error));
        if (signal.aborted || !correctedTypes) throw error;
        types = correctedTypes;
        return run(await open(signal), values, signal);
      }
    };
    return {
      first,
      run: async (values, signal) => {
        const query = unusedQuery;
        unusedQuery = undefined;
        const isFresh = query && !mayBeStale && epoch === this.#epoch && (await isCurrent(query, this.#user, this.#tables.store));
        if (query && !isFresh) await this.#close(query);
        if (query && isFresh) {
          try {
            return await run(query, values, signal);
          } catch (error) {
            // A file was replaced since the query was described.
            if (!hasCode(error, 'InputNotFound')) throw error;
          }
        }
        return run(await open(signal), values, signal);
      },
      close: () => {
        if (unusedQuery) void this.#close(unusedQuery);
        unusedQuery = undefined;
      },
    };
  }

  #runLocallyOrAsJob(text: string): RunQuery {
    return async (query, values, signal) => {
      const asked = { text, values };
      if (query.functions.length > 0) return this.#runInStages(query, asked, signal);
      const { results } = await this.#services();
      await results.find(query, values, () =>
        runQuery(query, values, signal).catch((error) => this.#fallBackToJob(query, asked, signal, error)),
      );
    };
  }

  /** Falls back to a job if the query failed for being too large for this process. */
  async #fallBackToJob(query: OpenQuery, asked: Pick<QueryRequest, 'text' | 'values'>, signal: AbortSignal, error: unknown): Promise<void> {
    if (query.tables.length === 0 || !hasCode(sqlErrorOf(error), 'TooLarge')) throw error;
    await this.#runInStages(query, asked, signal);
  }

  async #runInStages(query: OpenQuery, asked: Pick<QueryRequest, 'text' | 'values'>, signal: AbortSignal): Promise<void> {
    if (this.#user.preview) throw new SqlError('TooLarge', 'this preview would have to run as a job');
    query.fetching.signal = signal;
    const { stages } = await this.#services();
    await stages.run(query, { ...asked, user: this.#user.name, onProgress: this.#onProgress }, signal);
  }

  async #openQuery(sql: string, types: SuggestedTypes, signal: AbortSignal, options: QueryOptions | undefined): Promise<OpenQuery> {
    const query = await openQuery(await this.#services(), this.#user, sql, types, signal, options);
    this.#openQueries.add(query);
    return query;
  }

  async *#closingAfter(query: OpenQuery, rows: SqlAnswer['rows'], signal: AbortSignal): AsyncGenerator<DuckDBValue[][]> {
    const batches = rows[Symbol.asyncIterator]();
    try {
      for (;;) {
        const { done, value } = await this.#runCancellable(signal, () => batches.next());
        if (done) return;
        yield value;
      }
    } finally {
      await this.#close(query);
    }
  }

  async #close(query: OpenQuery): Promise<void> {
    if (this.#openQueries.delete(query)) await query.close();
  }

  #statement<T>(asked: AbortSignal | undefined, isBuffered: boolean, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return this.#runCancellable(asked, async (signal) => {
      if (!isBuffered || this.#inserts.isFull) await this.#flush(signal);
      await this.#tables.transaction?.startStatement();
      return work(signal);
    });
  }

  /** Runs `work` with a signal that aborts when the caller cancels, the session closes, or the disk runs out of space. */
  async #runCancellable<T>(asked: AbortSignal | undefined, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const scratch = watchScratch(this.#scratchDirectory);
    const signal = AbortSignal.any([this.#closing.signal, scratch.signal, ...(asked ? [asked] : [])]);
    try {
      signal.throwIfAborted();
      return await this.#tracked(work(signal));
    } catch (error) {
      throw scratch.signal.aborted ? scratch.signal.reason : toClientError(error, signal);
    } finally {
      scratch.stop();
    }
  }

  /** Registers work that `close` must wait for. */
  #tracked<T>(working: Promise<T>): Promise<T> {
    if (this.busyMs === 0) this.#busySinceMs = performance.now();
    this.#pendingWork.add(working);
    return working.finally(() => this.#pendingWork.delete(working));
  }
}

/** Whether the query's quota group, tables and functions are unchanged since it was opened. */
const isCurrent = async ({ quotaGroup, stored, functions }: OpenQuery, user: SqlUser, store: TableStore): Promise<boolean> =>
  quotaGroup === (user.quotaGroup?.() ?? quotaGroup) &&
  (await store.areCurrent(stored)) &&
  isDeepStrictEqual(await store.functions.read(functions.map(({ name }) => name)), functions);

const toClientError = (error: unknown, signal: AbortSignal): unknown =>
  signal.aborted ? new SqlError('Cancelled', 'the query was cancelled', { cause: error }) : sqlErrorOf(error);

const relocating =
  (edited: EditedSql) =>
  (error: unknown): never => {
    throw error instanceof SqlError ? edited.relocated(error) : error;
  };
