/** Validates the SQL of a job's task or a query before it runs. Each function returns the problem as a message, or undefined. */

import type { DuckDBConnection } from '@duckdb/node-api';
import { messageOf, succeeds } from '../../base/errors.ts';
import { quantity } from '../../base/units.ts';
import { keywordHint } from '../core/sql-name.ts';
import { duckDbMessage } from './database.ts';
import { parseSql } from './syntax-tree.ts';

/** Checks only the syntax, so the tables need not exist. @returns undefined if the text is exactly one query */
export async function syntaxProblem(connection: DuckDBConnection, sql: string): Promise<string | undefined> {
  const parsed = await parseSql(connection, sql);
  if (parsed.error_type === 'parser') {
    const offset = Number(parsed.position ?? 0);
    const [line, hint] = [String(Buffer.from(sql).subarray(0, offset)).split('\n').length, keywordHint(sql, offset)];
    return `${parsed.error_message} in line ${line}${hint ? `; ${hint}` : ''}`;
  }
  // DuckDB can run a pivot with data-dependent columns, but `parseSql` fails for it, because it can't be serialised.
  const isOne = parsed.error ? await isQuery(connection, sql) : parsed.statements?.length === 1;
  return isOne ? undefined : 'it must be one query, such as "select … from input"';
}

async function isQuery(connection: DuckDBConnection, sql: string): Promise<boolean> {
  return succeeds(connection.extractStatements(`from (${sql.replace(/[\s;]+$/, '')}\n)`));
}

/** Also checks names, so the table `input` must exist unless the task reads nothing. @param feedsTask whether the rows go to another task */
export async function queryProblem(connection: DuckDBConnection, sql: string, feedsTask: boolean): Promise<string | undefined> {
  try {
    const columns = await columnCount(connection, sql);
    if (!feedsTask || columns <= 2) return undefined;
    return `it gives ${quantity(columns, 'column')}, but the next task takes two: the key and the value`;
  } catch (error) {
    return duckDbMessage(error);
  }
}

async function columnCount(connection: DuckDBConnection, sql: string): Promise<number> {
  try {
    const query = await connection.prepare(sql);
    const columns = query.columnCount;
    query.destroySync();
    return columns;
  } catch (error) {
    if (!/multiple statements/.test(messageOf(error))) throw error;
    return (await connection.run(sql)).columnCount; // a pivot
  }
}
