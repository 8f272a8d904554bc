import type { DuckDBConnection } from '@duckdb/node-api';
import { GenerationCache } from '../../base/generation-cache.ts';
import { newId } from '../../base/ids.ts';
import { quoted } from '../../base/sql-quote.ts';
import type { Node, ParsedSql } from '../core/syntax-nodes.ts';

export { type Node, nodesIn, type ParsedSql } from '../core/syntax-nodes.ts';

/** Planning and running a query parse it about eight times. The two limits keep this below 64 MB. */
const trees = new GenerationCache<string>(1_000);
const CACHED_LENGTH_MAX = 32_000;

/** Returns the syntax tree as JSON text, for edits that must keep large integers exact. */
export async function serializeSql(connection: DuckDBConnection, sql: string): Promise<string> {
  const known = trees.get(sql);
  if (known !== undefined) return known;
  const tree = String((await connection.runAndReadAll(`select json_serialize_sql(${quoted(sql)})::varchar`)).getRows()[0]![0]);
  if (sql.length + tree.length <= CACHED_LENGTH_MAX) trees.set(sql, tree);
  return tree;
}

const printSql = async (connection: DuckDBConnection, json: string): Promise<string> =>
  String((await connection.runAndReadAll(`select json_deserialize_sql(${quoted(json)}::json)`)).getRows()[0]![0]);

const DOUBLE_CONSTANT = /\{"type":\{"id":"DOUBLE","type_info":null\},"is_null":false,"value":(-?\d[\d.eE+-]*)\}/g;

/** DuckDB would print the DOUBLE 1e-2 as the DECIMAL 0.01. So such a number passes as a marked string, and gets its exponent afterwards. */
export async function deserializeSql(connection: DuckDBConnection, json: string): Promise<string> {
  const mark = newId('double');
  const marked = json.replace(DOUBLE_CONSTANT, `{"type":{"id":"VARCHAR","type_info":null},"is_null":false,"value":"${mark} $1"}`);
  const sql = await printSql(connection, marked);
  return sql.replace(new RegExp(`'${mark} ([^']+)'`, 'g'), (_, number: string) => `(${/e/i.test(number) ? number : `${number}e0`})`);
}

export async function parseSql(connection: DuckDBConnection, sql: string): Promise<ParsedSql> {
  const parsed: ParsedSql = JSON.parse(await serializeSql(connection, sql));
  const parsable = parsed.error_type === 'parser' ? withoutTableKeyword(sql, Number(parsed.position)) : undefined;
  return parsable === undefined ? parsed : parseSql(connection, parsable);
}

/** Prints an expression without its alias. */
export async function expressionSql(connection: DuckDBConnection, expression: Node): Promise<string> {
  const tree = await parseSql(connection, 'select 1');
  const statements = tree.statements?.map(({ node }) => ({ node: { ...node, select_list: [{ ...expression, alias: '' }] } }));
  // The location of a node that has none is an integer that JavaScript rounds.
  const json = JSON.stringify({ ...tree, statements }, (key, value) => (key === 'query_location' ? undefined : value));
  const select = await printSql(connection, json);
  return select.slice('select '.length);
}

/** The option `table` of `read_xlsx` is a keyword to DuckDB. If the mistake at `position` is that one, this returns parsable SQL of the same length. */
function withoutTableKeyword(sql: string, position: number): string | undefined {
  const at = [...sql].slice(0, position).join('').length;
  const isOption = /^table\s*:?=/i.test(sql.slice(at)) && /\bread_\w+\s*\(/i.test(sql.slice(0, at));
  return isOption ? `${sql.slice(0, at)}_${sql.slice(at + 1)}` : undefined;
}

export const calledFunctions = (nodes: readonly Node[]): string[] => [
  ...new Set(nodes.flatMap((each) => (each.class === 'FUNCTION' && !each.is_operator ? String(each.function_name).toLowerCase() : []))),
];
