/** What lies between a door for clients, such as the Postgres protocol, and the engine that answers queries. */
import type { DuckDBType, DuckDBValue } from '@duckdb/node-api';
import type { Capability } from '../zhongkui/contract.ts';
import type { StageProgress } from './contract.ts';
import type { PlannedQuery, PlanRequest } from './query-contract.ts';

/** Whoever asks, and what they may read and change. */
export interface SqlUser {
  readonly name: string;
  readonly capabilities: readonly Capability[];
  /** Decides instead of `capabilities`, for callers whose rights only their guard knows. */
  may?(operation: 'read' | 'write' | 'run', resource: string): boolean;
  /** The one that the user has chosen for the next query. @default DEFAULT_GROUP */
  quotaGroup?(): string;
  /** Whether the user has asked that the next statement be refused if it changes anything. @default false */
  isReadOnly?(): boolean;
}

export interface ResultColumn {
  readonly name: string;
  readonly type: DuckDBType;
}

export interface SqlAnswer {
  /** Empty for statements that return no rows. */
  readonly columns: readonly ResultColumn[];
  /** Rows in portions, read from the engine only as fast as they are taken. Ending the iteration early ends the query. */
  readonly rows: AsyncIterable<DuckDBValue[][]>;
  /** What was done, in the words of Postgres: `SELECT`, `INSERT`, `CREATE TABLE`. */
  readonly command: string;
  /** What people should know about the answer, such as how a file was read. */
  readonly notes?: readonly string[];
  /** Of rows that were changed. */
  changed?: number;
}

export interface PreparedSql {
  /** Types of the parameters `$1`, `$2` and so on. ANY where the text does not say. */
  readonly parameters: readonly DuckDBType[];
  readonly columns: readonly ResultColumn[];
  run(values: readonly DuckDBValue[], signal: AbortSignal): Promise<SqlAnswer>;
  close(): void;
}

export interface PrepareOptions {
  /** The client has already asked to run it. So what is read of OTS to describe it is not too old for the first run. */
  readonly runsAtOnce?: boolean | undefined;
}

export type IsolationLevel = 'read committed' | 'repeatable read' | 'serializable';

/** All statements of a session belong to it until it ends. They must run one after the other. */
export interface SqlTransaction {
  /** @returns a function that undoes all later changes */
  savepoint(): () => void;
  /** Ends the transaction, also if it fails. After a SqlError nothing was published. After any other error that is unknown. */
  commit(): Promise<void>;
  rollback(): Promise<void>;
}

export interface SqlSession {
  /** Takes a snapshot. Outside of a transaction, each statement is committed by itself. */
  begin(isolation: IsolationLevel): Promise<SqlTransaction>;
  /** Errors: SqlError, with the place in the text. The signal ends it while it looks at files. */
  prepare(sql: string, signal?: AbortSignal, options?: PrepareOptions): Promise<PreparedSql>;
  /** Rolls back an open transaction. */
  close(): Promise<void>;
}

export interface SqlEngine {
  /** @param seen gets the stages of large queries while they run */
  open(user: SqlUser, seen?: (stages: StageProgress[]) => void): Promise<SqlSession>;
  close(): Promise<void>;
}

export interface QueryPlanner {
  /** Cuts a query into stages. Errors: SqlError. */
  plan(user: SqlUser, request: PlanRequest): Promise<PlannedQuery>;
}
