import type { DuckDBConnection, DuckDBType } from '@duckdb/node-api';
import type { TableColumn } from '../core/table-columns.ts';
import { typesByName } from './types-by-name.ts';

/**
 * Gives a parameter that is assigned to a column the column's type, since some clients send only the type that the server describes. @param columns
 * by parameter index
 */
export async function withColumnTypes(
  connection: DuckDBConnection,
  parameters: readonly DuckDBType[],
  columns: ReadonlyMap<number, TableColumn>,
): Promise<DuckDBType[]> {
  const types = await typesByName(connection, new Set([...columns.values()].map(({ type }) => type)));
  return parameters.map((type, i) => types.get(columns.get(i)?.type ?? '') ?? type);
}
