import type { DuckDBType, DuckDBValue } from '@duckdb/node-api';
import { SqlError } from '../../contract.ts';
import type { ComposedSql } from '../../core/composed-sql.ts';
import type { SqlUser } from '../../session-contract.ts';
import type { StoredTable } from '../../store/stored-table.ts';
import { checkTableRight } from '../check-rights.ts';
import type { OpenQuery, QueryOptions, QueryServices } from '../open-query.ts';
import type { PreparedQuery } from '../session.ts';

/** What the code for a DDL or DML statement (a *change*) gets from its session. `prepareQuery` prepares a query that the statement embeds. */
export interface ChangeContext {
  services: QueryServices;
  user: SqlUser;
  sql: string;
  prepareQuery(query: ComposedSql, options?: QueryOptions): Promise<PreparedQuery>;
  close(query: OpenQuery): Promise<void>;
}

export interface PreparedChange {
  parameters: readonly DuckDBType[];
  run(values: readonly DuckDBValue[], signal: AbortSignal): Promise<ChangeAnswer>;
  close(): void;
}

export interface ChangeAnswer {
  /** The Postgres command tag. */
  command: string;
  changed?: number;
  notes?: readonly string[];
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
  if (table.query !== null && !canBeView) throw new SqlError('InvalidSql', `${name} is a view, and not a table`);
  return table;
}

export const countRows = (files: readonly { rows: number }[]): number => files.reduce((sum, { rows }) => sum + rows, 0);
