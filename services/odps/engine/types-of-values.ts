import type { DuckDBType, DuckDBValue } from '@duckdb/node-api';

/** Explicit types for query parameters that DuckDB would guess wrongly (it treats 1e20 as an integer and overflows); undefined for the others. */
export async function typesOfValues(values: readonly DuckDBValue[]): Promise<DuckDBType[]> {
  const { DOUBLE } = await import('@duckdb/node-api'); // already loaded, since there is a query
  return values.map((value) => (typeof value === 'number' && !Number.isSafeInteger(value) ? DOUBLE : undefined)) as DuckDBType[];
}
