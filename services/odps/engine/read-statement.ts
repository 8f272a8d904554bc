/**
 * Parses a statement with DuckDB's parser before it runs, to find the files that it references and to decide whether it may run. Many DuckDB
 * functions read files, so only an allowlist of table functions is accepted, and a query can read a file only by naming its path as a table.
 */

import type { DuckDBConnection } from '@duckdb/node-api';
import { calledFunctions, type Node, nodesIn } from '../../datasets/client.ts';
import { SqlError } from '../contract.ts';
import { EditedSql } from '../core/edited-sql.ts';
import { withoutStars } from '../core/rename-tables.ts';
import { sqlTokens, type Token } from '../core/sql-tokens.ts';
import { is } from '../core/token-reader.ts';
import { characterPosition, convertDuckDbError } from './errors.ts';
import { type NamedCatalogueViews, nameCatalogueViews } from './name-catalogue-views.ts';
import { isFileReaderCall, type NamedTables, type NamingOptions, nameTables } from './name-tables.ts';
import { parseQuery } from './parse-query.ts';

export interface Statement extends Omit<NamedTables & NamedCatalogueViews, 'edits'> {
  /** Names of the called functions, in lowercase. */
  calls: string[];
  /** The statement is a `describe`. */
  isDescription: boolean;
  /** The statement with its tables renamed for DuckDB. */
  edited: EditedSql;
  /** The edited statement as a query that can follow `create table … as`. */
  query: string;
}

const TABLE_FUNCTIONS = new Set(['duckdb_functions', 'duckdb_types', 'generate_series', 'json_each', 'json_tree', 'range', 'unnest']);
/** This function plans another statement, which could read files. */
const REFUSED_FUNCTIONS = new Set(['json_serialize_plan']);

export async function readStatement(connection: DuckDBConnection, sql: string, options: NamingOptions = {}): Promise<Statement> {
  const parsed = /\.\s*\*/.test(sql) ? withoutStars(sql, sqlTokens(sql)) : sql;
  const node = await parse(connection, parsed);
  const nodes = nodesIn(node);
  for (const each of nodes) if (!isFileReaderCall(each)) checkAllowedFunction(each, sql);
  if (nodes.some(isListOfTables))
    throw new SqlError('InvalidSql', '"show tables" can only stand alone; in a query, use information_schema');
  const { edits, ...named } = nameTables(sql, nodes, options);
  const { catalogueViews, edits: catalogueEdits } = nameCatalogueViews(sql, nodes);
  const edited = new EditedSql(sql, 0, sql.length, [...edits, ...catalogueEdits]);
  // Parse again: only the parser can confirm that the edits left no function that reads files.
  if (nodes.some(isFileReaderCall) || parsed !== sql)
    for (const each of nodesIn(await parse(connection, edited.sql))) checkAllowedFunction(each, edited.sql);
  const { type, show_type: show } = (node.from_table ?? {}) as Node;
  const isShown = type === 'SHOW_REF';
  return {
    ...named,
    catalogueViews,
    calls: calledFunctions(nodes),
    isDescription: isShown && show === 'DESCRIBE',
    edited,
    query: isShown ? `from (${edited.sql.replace(/[\s;]+$/, '')}\n)` : edited.sql,
  };
}

/** DuckDB would list its own tables. */
const isListOfTables = ({ type, query, table_name: shown }: Node): boolean =>
  type === 'SHOW_REF' && !query && /^("tables"|__show_tables_expanded)$/i.test(String(shown));

async function parse(connection: DuckDBConnection, sql: string): Promise<Node> {
  const parsed = await parseQuery(connection, sql);
  if (parsed.error_type === 'parser') throw convertDuckDbError(sql, parsed);
  if (parsed.error) throw new SqlError('InvalidSql', refusalOf(sqlTokens(sql)));
  if (parsed.statements?.length !== 1)
    throw new SqlError('InvalidSql', parsed.statements?.length === 0 ? 'there is no statement' : 'send one statement at a time');
  return parsed.statements[0]!.node;
}

function refusalOf(tokens: readonly Token[]): string {
  if (['begin', 'start', 'commit', 'end', 'rollback', 'abort'].some((word) => is(tokens[0], word))) return NO_TRANSACTIONS;
  return tokens.some((token) => is(token, 'pivot')) ? PIVOT_VALUES : ONLY_QUERIES;
}

const NO_TRANSACTIONS = 'each statement is committed at once here; for transactions, use a Postgres client such as psql';
const ONLY_QUERIES = 'only queries and changes of tables are answered here';
/** The columns of a result must be known before the query runs. */
const PIVOT_VALUES = "a pivot must list the values that become columns, as in: pivot sales on city in ('Paris', 'Rome') using sum(amount)";

function checkAllowedFunction(each: Node, sql: string): void {
  const called = each.type === 'TABLE_FUNCTION' ? (each.function as Node) : each.class === 'FUNCTION' ? each : undefined;
  if (!called) return;
  const name = String(called.function_name).toLowerCase();
  if (each.type === 'TABLE_FUNCTION' ? TABLE_FUNCTIONS.has(name) : !REFUSED_FUNCTIONS.has(name)) return;
  const hint = "Name files by their paths, as in: from 'pangu://local/sales.csv'";
  const position = characterPosition(sql, Number(each.query_location ?? 0));
  throw new SqlError('InvalidSql', `the function ${name} can't be used here`, { details: { position, hint } });
}
