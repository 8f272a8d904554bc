import type { DuckDBConnection, DuckDBType } from '@duckdb/node-api';

/** Resolves DuckDB type names. Unknown names are skipped. */
export async function typesByName(connection: DuckDBConnection, names: ReadonlySet<string>): Promise<Map<string, DuckDBType>> {
  const types = new Map<string, DuckDBType>();
  for (const name of names) {
    const statement = await connection.prepare(`select null::${name}`).catch(() => undefined);
    if (statement) types.set(name, statement.columnType(0));
    statement?.destroySync();
  }
  return types;
}
