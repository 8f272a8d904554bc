import type { DuckDBConnection, DuckDBPreparedStatement, DuckDBType } from '@duckdb/node-api';
import { tryOr } from '../../base/errors.ts';
import type { ResultColumn } from '../session-contract.ts';

export interface QueryDescription {
  parameters: DuckDBType[];
  columns: ResultColumn[];
}

/** Returns the types of a query's parameters and result columns. All its tables must exist. */
export async function describeQuery(connection: DuckDBConnection, sql: string): Promise<QueryDescription> {
  const { ANY } = await import('@duckdb/node-api'); // already loaded, since there is a connection
  const statement = await connection.prepare(sql);
  try {
    // Undefined if the parameter accepts any type, as in `select $1`.
    const parameterTypes = Array.from({ length: statement.parameterCount }, (_, i) =>
      tryOr(() => statement.parameterType(i + 1), undefined),
    );
    const parameters = parameterTypes.map((type) => type ?? ANY);
    const columns = parameterTypes.includes(undefined) ? undefined : columnsOf(statement);
    return { parameters, columns: columns ?? (await columnsWithText(connection, sql, parameterTypes)) };
  } finally {
    statement.destroySync();
  }
}

/** @returns undefined if DuckDB can't resolve the columns yet, as when a parameter appears twice and one use accepts any type */
function columnsOf(statement: DuckDBPreparedStatement): ResultColumn[] | undefined {
  return tryOr(
    () => Array.from({ length: statement.columnCount }, (_, i) => ({ name: statement.columnName(i), type: statement.columnType(i) })),
    undefined,
  );
}

/** DuckDB resolves columns only when all parameter types are known. So bind untyped ones as text, or as null if that fails, as in `any($1)`. */
async function columnsWithText(
  connection: DuckDBConnection,
  sql: string,
  parameterTypes: readonly (DuckDBType | undefined)[],
): Promise<ResultColumn[]> {
  const describe = (value: string | null) =>
    connection.run(
      `from (${sql.replace(/[\s;]+$/, '')}\n) limit 0`,
      parameterTypes.map((type) => (type ? null : value)),
    );
  const result = await describe('').catch((error) => describe(null).catch(() => Promise.reject(error)));
  return result.columnNames().map((name, i) => ({ name, type: result.columnType(i) }));
}
