import type { DuckDBConnection } from '@duckdb/node-api';
import { nodesIn, quoted } from '../../datasets/client.ts';

interface Functions {
  /** Deterministic functions. */
  lasting: ReadonlySet<string>;
  /** Non-deterministic functions, such as `random` and `today`. Some can be called without parentheses. */
  changing: ReadonlySet<string>;
}

/** Functions that read the clock, although DuckDB lists them as consistent or not at all. */
const CLOCK = /^(age|current_(local)?(date|time|timestamp)|localtime(stamp)?)$/i;

let known: Promise<Functions> | undefined;
/** Cached: the functions are the same in every database, and listing them is slow. */
const functions = (connection: DuckDBConnection): Promise<Functions> => (known ??= readFunctions(connection));

async function readFunctions(connection: DuckDBConnection): Promise<Functions> {
  const answer = await connection.runAndReadAll(
    `select function_name, bool_and(stability = 'CONSISTENT') from duckdb_functions()
      where internal and function_type in ('scalar', 'aggregate') group by function_name`,
  );
  const names = (lasting: boolean): ReadonlySet<string> =>
    new Set(answer.getRows().flatMap(([name, isLasting]) => (isLasting === lasting ? [String(name)] : [])));
  return { lasting: names(true), changing: names(false) };
}

/** Whether the queries are certainly deterministic: the same input rows always give the same result. */
export async function isRepeatable(connection: DuckDBConnection, queries: readonly string[]): Promise<boolean> {
  const { lasting, changing } = await functions(connection);
  for (const sql of queries) {
    const answer = await connection.runAndReadAll(`select json_serialize_sql(${quoted(sql)})::varchar`);
    const { statements } = JSON.parse(String(answer.getRows()[0]![0])) as { statements?: object[] };
    // DuckDB can't serialise a pivot.
    if (!statements) return false;
    const isLasting = nodesIn(statements).every(({ function_name: called, column_names: names, sample }) => {
      if (sample || CLOCK.test(String(called)) || (called !== undefined && !lasting.has(String(called)))) return false;
      return !(names as string[] | undefined)?.some((name) => changing.has(name.toLowerCase()) || CLOCK.test(name));
    });
    if (!isLasting) return false;
  }
  return true;
}
