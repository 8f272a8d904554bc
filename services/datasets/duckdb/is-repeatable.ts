import type { DuckDBConnection } from '@duckdb/node-api';
import { nodesIn, parseSql } from './syntax-tree.ts';

interface Functions {
  deterministic: ReadonlySet<string>;
  /** Non-deterministic functions, such as `random` and `today`. Some can be called without parentheses. */
  volatile: ReadonlySet<string>;
}

/** Functions that read the clock, although DuckDB lists them as consistent or not at all. */
const CLOCK = /^(age|current_(local)?(date|time|timestamp)|localtime(stamp)?)$/i;

let cached: Promise<Functions> | undefined;
/** Cached: the functions are the same in every database, and listing them is slow. */
const functions = (connection: DuckDBConnection): Promise<Functions> => (cached ??= readFunctions(connection));

async function readFunctions(connection: DuckDBConnection): Promise<Functions> {
  const answer = await connection.runAndReadAll(
    `select function_name, bool_and(stability = 'CONSISTENT') from duckdb_functions()
      where internal and function_type in ('scalar', 'aggregate') group by function_name`,
  );
  const names = (deterministic: boolean): ReadonlySet<string> =>
    new Set(answer.getRows().flatMap(([name, isDeterministic]) => (isDeterministic === deterministic ? [String(name)] : [])));
  return { deterministic: names(true), volatile: names(false) };
}

/** Whether the queries are certainly deterministic, so that their result may be cached: the same input rows always give the same result. */
export async function isRepeatable(connection: DuckDBConnection, queries: readonly string[]): Promise<boolean> {
  const { deterministic, volatile } = await functions(connection);
  for (const sql of queries) {
    const { statements } = await parseSql(connection, sql);
    // DuckDB can't serialise a pivot.
    if (!statements) return false;
    const isDeterministic = nodesIn(statements).every(({ function_name: called, column_names: names, sample }) => {
      if (sample || CLOCK.test(String(called)) || (called !== undefined && !deterministic.has(String(called)))) return false;
      return !(names as string[] | undefined)?.some((name) => volatile.has(name.toLowerCase()) || CLOCK.test(name));
    });
    if (!isDeterministic) return false;
  }
  return true;
}
