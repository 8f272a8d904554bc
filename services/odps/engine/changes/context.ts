import type { DuckDBType, DuckDBValue } from '@duckdb/node-api';
import { SqlError } from '../../contract.ts';
import type { ComposedSql } from '../../core/composed-sql.ts';
import { WRONG_OBJECT_TYPE } from '../../core/sql-states.ts';
import type { StoredTable } from '../../core/stored-table.ts';
import type { CopyInput, ResultColumn, SqlUser } from '../../session-contract.ts';
import { checkTableRight } from '../check-rights.ts';
import type { InsertBuffer } from '../insert-buffer.ts';
import type { OpenQuery, QueryOptions, QueryServices } from '../open-query.ts';
import type { PreparedQuery } from '../session.ts';

/** What the code for a DDL or DML statement (a *change*) gets from its session. `prepareQuery` prepares a query that the statement embeds. */
export interface ChangeContext {
  services: QueryServices;
  user: SqlUser;
  sql: string;
  /** @param signal needed for a query that is prepared during a run */
  prepareQuery(query: ComposedSql, options?: QueryOptions, signal?: AbortSignal): Promise<PreparedQuery>;
  /** Makes several changes of the catalogue one transaction. */
  atomically<T>(work: () => Promise<T>): Promise<T>;
  close(query: OpenQuery): Promise<void>;
  /** Takes the rows of an `insert … values` in a transaction. */
  buffer(): InsertBuffer | undefined;
}

export interface PreparedChange {
  parameters: readonly DuckDBType[];
  /** The columns of `returning`. */
  columns?: readonly ResultColumn[];
  run(values: readonly DuckDBValue[], signal: AbortSignal, input?: CopyInput): Promise<ChangeAnswer>;
  close(): void;
}

export interface ChangeAnswer {
  /** The Postgres command tag. */
  command: string;
  changed?: number;
  notes?: readonly string[];
  /** The query that holds the rows of `returning`. */
  result?: OpenQuery | undefined;
}

export const ALTERED: ChangeAnswer = { command: 'ALTER TABLE' };
export const KEYS_NOTE = 'keys are neither stored nor enforced, so duplicates and missing references are accepted';
const UNPUBLISHED_MS_MAX = 12 * 3_600_000;

/** Unpublished files are garbage-collected after a day, so the first new files of a very slow change could be lost. Errors: TooLarge. */
export function checkUnpublishedAge(beginMs: number): void {
  if (Date.now() - beginMs > UNPUBLISHED_MS_MAX)
    throw new SqlError('TooLarge', 'the change has taken too long', { details: { hint: 'Change fewer rows at a time.' } });
}

/** Runs a query without parameters, and closes it after `use`. */
export async function withResult<T>(
  context: ChangeContext,
  sql: ComposedSql,
  signal: AbortSignal,
  use: (query: OpenQuery) => Promise<T>,
): Promise<T> {
  const query = await (await context.prepareQuery(sql, {}, signal)).run([], signal);
  return use(query).finally(() => context.close(query));
}

/** Reads the definition of a table that the user wants to change, and checks the right to write it. Errors: PermissionDenied, UnknownTable. */
export async function findWritableTable(
  { services, user }: Pick<ChangeContext, 'services' | 'user'>,
  name: string,
  canBeView = false,
): Promise<StoredTable> {
  checkTableRight(user, 'write', name, services.cluster);
  const [table] = await services.store.read([name]);
  if (!table) throw new SqlError('UnknownTable', `there is no table ${name}`);
  if (table.query !== null && !canBeView)
    throw new SqlError('InvalidSql', `${name} is a view, and not a table`, { details: { sqlState: WRONG_OBJECT_TYPE } });
  return table;
}

export const countRows = (files: readonly { rows: number }[]): number => files.reduce((sum, { rows }) => sum + rows, 0);
