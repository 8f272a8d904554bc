import type { DuckDBType, DuckDBValue } from '@duckdb/node-api';

/** The types of parameters that DuckDB would guess wrongly. It takes 1e20 for an integer, and then finds it too large. All others are undefined. */
export async function typesOfValues(values: readonly DuckDBValue[]): Promise<DuckDBType[]> {
  const { DOUBLE } = await import('@duckdb/node-api'); // loaded already, where there is a query
  return values.map((value) => (typeof value === 'number' && !Number.isSafeInteger(value) ? DOUBLE : undefined)) as DuckDBType[];
}
