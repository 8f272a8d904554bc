/** The interface between a client frontend, such as the Postgres protocol, and the query engine. */

import type { DuckDBType, DuckDBValue } from '@duckdb/node-api';
import type { RecordAccess } from '../audit/contract.ts';
import type { Capability } from '../zhongkui/contract.ts';
import type { StageProgress } from './contract.ts';
import type { PlannedQuery, PlanRequest } from './query-contract.ts';

export interface SqlUser {
  readonly name: string;
  readonly capabilities: readonly Capability[];
  /** Overrides `capabilities`, for Kuafu callers, whose rights only the RPC server's guard knows. */
  may?(operation: 'read' | 'write' | 'run', resource: string): boolean;
  /** @default the team in `capabilities` */
  readonly team?: string | undefined;
  /** The quota group that the user chose for the next query. @default DEFAULT_GROUP */
  quotaGroup?(): string;
  /** The schemas in which the next statement looks for tables, in lowercase. @default only the default schema */
  searchPath?(): readonly string[];
  /** Whether the next statement must be refused if it writes. @default false */
  isReadOnly?(): boolean;
  /** A preview never runs as a job. With `first-files`, it reads only the first files of a table, which suits a plain `limit`. */
  readonly preview?: 'all-files' | 'first-files' | undefined;
  /** Writes to the audit log. */
  readonly record?: RecordAccess | undefined;
}

export interface ResultColumn {
  readonly name: string;
  readonly type: DuckDBType;
}

export interface SqlAnswer {
  /** Empty for statements that return no rows. */
  readonly columns: readonly ResultColumn[];
  /** Batches of rows, read from the engine only as fast as they are consumed. Ending the iteration early cancels the query. */
  readonly rows: AsyncIterable<DuckDBValue[][]>;
  /** In place of `rows`: the bytes of a Parquet file (engine/result-file.ts). Close the session afterwards. */
  parquet?(): AsyncIterable<Buffer>;
  /** The Postgres command tag: `SELECT`, `INSERT`, `CREATE TABLE`. */
  readonly command: string;
  /** Notices for the user, such as how a file was parsed. */
  readonly notes?: readonly string[];
  changed?: number;
}

export async function* noRows(): AsyncGenerator<never> {}

export const COPY_ROW_BYTES_MAX = 16 << 20;

/**
 * Receives the rows of `copy … from stdin` for these columns, as chunks of whole lines of CSV. Each value has a comma before it, and is either quoted
 * text in DuckDB's format, or nothing for null. So no line is empty.
 */
export type CopyInput = (columns: readonly ResultColumn[]) => AsyncIterable<Buffer>;

export interface PreparedSql {
  /** Types of the parameters `$1`, `$2` and so on. ANY if the type can't be inferred. */
  readonly parameters: readonly DuckDBType[];
  readonly columns: readonly ResultColumn[];
  run(values: readonly DuckDBValue[], signal: AbortSignal, input?: CopyInput): Promise<SqlAnswer>;
  close(): void;
}

export interface PrepareOptions {
  /** The statement will run immediately, so the first run may reuse the copy of any OTS table that was read while preparing. */
  readonly runsAtOnce?: boolean | undefined;
}

export type IsolationLevel = 'read committed' | 'repeatable read' | 'serializable';

/** A transaction, which covers all of its session's statements until it ends. They must run one at a time. */
export interface SqlTransaction {
  /** @returns a function that undoes all later changes */
  savepoint(): () => void;
  /** Ends the transaction, even on failure. After a SqlError nothing was published; after any other error the outcome is unknown. */
  commit(): Promise<void>;
  rollback(): Promise<void>;
}

export interface SqlSession {
  /** Starts a transaction and takes its snapshot. Outside a transaction, each statement autocommits. */
  begin(isolation: IsolationLevel): Promise<SqlTransaction>;
  /** Prepares a statement. The signal aborts the sampling of files. Errors: SqlError, with the position in the text. */
  prepare(sql: string, signal?: AbortSignal, options?: PrepareOptions): Promise<PreparedSql>;
  dropTemporaryTables(): Promise<void>;
  /** Rolls back an open transaction. */
  close(): Promise<void>;
}

export interface SqlEngine {
  /** @param onProgress receives the stage progress of large queries */
  open(user: SqlUser, onProgress?: (stages: StageProgress[]) => void): Promise<SqlSession>;
  close(): Promise<void>;
}

export interface QueryPlanner {
  /** Splits a query into stages. Errors: SqlError. */
  plan(user: SqlUser, request: PlanRequest): Promise<PlannedQuery>;
}
