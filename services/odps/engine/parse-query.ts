import type { DuckDBConnection } from '@duckdb/node-api';
import { type ParsedSql, parseSql } from '../../datasets/client.ts';
import { closingParenthesis } from '../core/rename-tables.ts';
import { sqlTokens } from '../core/sql-tokens.ts';
import { is } from '../core/token-reader.ts';

/** A query's syntax tree, for finding its names. DuckDB can't serialise an enum inside another type, so such a query gets a tree with text instead. */
export async function parseQuery(connection: DuckDBConnection, sql: string): Promise<ParsedSql> {
  const parsed = await parseSql(connection, sql);
  return parsed.error_type === 'serialization' ? parseSql(connection, withoutEnums(sql)) : parsed;
}

/** Every other token keeps its offset in bytes. */
function withoutEnums(sql: string): string {
  const tokens = sqlTokens(sql);
  let edited = '';
  let done = 0;
  for (const [i, token] of tokens.entries()) {
    if (!is(token, 'enum') || !is(tokens[i + 1], '(')) continue;
    const last = closingParenthesis(tokens, i + 1);
    const labels = tokens.slice(i + 2, last);
    if (last < 0 || labels.length === 0 || !labels.every((label) => label.kind === 'string' || is(label, ','))) continue;
    const { end } = tokens[last]!;
    edited += sql.slice(done, token.start) + 'varchar'.padEnd(Buffer.byteLength(sql.slice(token.start, end)));
    done = end;
  }
  return edited + sql.slice(done);
}
