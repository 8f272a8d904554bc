import type { DuckDBConnection } from '@duckdb/node-api';
import { quotedName } from '../../base/sql-quote.ts';

const HUGEINT_OR_QUOTED_NAME = /"(?:[^"]|"")*"|\bU?HUGEINT\b/g;

/** Replaces HUGEINT, which Parquet would store as a double, with a decimal. Sums of integers have this type. */
export const exactInParquet = (type: string): string =>
  type.replace(HUGEINT_OR_QUOTED_NAME, (part) => (part.startsWith('"') ? part : 'DECIMAL(38,0)'));

interface CastColumn {
  name: string;
  /** The current type and the target type. */
  from: string;
  to: string;
}

/** Builds a query that casts the columns of `rows`, a table expression whose column names may repeat. Undefined if no type changes. */
export function castQuery(rows: string, columns: readonly CastColumn[]): string | undefined {
  if (columns.every(({ from, to }) => from === to)) return undefined;
  const values = columns.map(({ name, from, to }, i) => `${from === to ? `c${i}` : `cast(c${i} as ${to})`} as ${quotedName(name)}`);
  return `select ${values.join(', ')} from ${rows} as result(${columns.map((_, i) => `c${i}`).join(', ')})`;
}

/** Returns a table expression with the same rows as the expression `rows`, but with types that Parquet stores exactly. */
export async function exactRows(connection: DuckDBConnection, rows: string): Promise<string> {
  const described = (await connection.runAndReadAll(`describe from ${rows}`)).getRows();
  const columns = described.map(([name, type]) => ({ name: String(name), from: String(type), to: exactInParquet(String(type)) }));
  const query = castQuery(rows, columns);
  return query === undefined ? rows : `(${query})`;
}
