/** DuckDB has no syntax tree for a pivot whose columns come from the data. A pivot with the same expressions and listed values stands in for it. */
import type { DuckDBConnection } from '@duckdb/node-api';
import { type ParsedSql, parseSql } from './syntax-tree.ts';

/** Strings, quoted names and comments are matched too, so that their content is skipped. */
const TOKENS = /'[^']*'|"[^"]*"|--.*|\/\*[\s\S]*?\*\/|[\p{L}\p{N}_.]+|[()]/gu;

/** The offsets of a pivot's keywords. */
interface Clauses {
  on?: number;
  using?: number;
}

/** The tree shows which tables and columns the query uses, and how. It is not for running. */
export async function parseWithPivots(connection: DuckDBConnection, sql: string): Promise<ParsedSql> {
  const parsed = await parseSql(connection, sql);
  return parsed.statements ? parsed : parseSql(connection, withListedValues(sql));
}

/** Turns `pivot t on city using max(day)` into `pivot t on _ in (1) using city , max(day)`. */
function withListedValues(sql: string): string {
  const pivots = findPivots(sql);
  return sql.replace(TOKENS, (token, offset) => {
    if (pivots.some(({ on }) => on === offset)) return 'on _ in (1) using';
    return pivots.some(({ using }) => using === offset) ? ',' : token;
  });
}

function findPivots(sql: string): Clauses[] {
  const pivots: Clauses[] = [];
  /** The pivot at each level of parentheses. */
  const levels: (Clauses | undefined)[] = [undefined];
  for (const { 0: token, index } of sql.matchAll(TOKENS)) {
    const word = token.toLowerCase();
    const pivot = levels.at(-1);
    if (word === '(') levels.push(undefined);
    else if (word === ')') levels.pop();
    else if (word === 'pivot' || word === 'pivot_wider') {
      const begun = {};
      pivots.push(begun);
      levels[levels.length - 1] = begun;
    }
    // Any earlier `on` and `using` belong to a join.
    else if (pivot && word === 'on') Object.assign(pivot, { on: index, using: undefined });
    else if (pivot?.on !== undefined && word === 'using') pivot.using = index;
  }
  return pivots;
}
