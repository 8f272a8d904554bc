/** Finds the tables and the files of the cluster that the query of a job's task names. It needs no catalogue; resolve-job-query.ts does the rest. */

import type { DuckDBConnection } from '@duckdb/node-api';
import { type Node, nodesIn, PURE_TABLE_FUNCTIONS } from '../../datasets/client.ts';
import type { NamedTables } from '../../fuxi/sql-contract.ts';
import { EditedSql } from '../core/edited-sql.ts';
import { closingParenthesis, withoutStars } from '../core/rename-tables.ts';
import { sqlTokens, type Token } from '../core/sql-tokens.ts';
import { catalogueName } from '../core/table-name.ts';
import { is } from '../core/token-reader.ts';
import { tableReferences } from '../engine/cte-references.ts';
import { isFileReaderCall, nameTables } from '../engine/name-tables.ts';
import { parseQuery } from '../engine/parse-query.ts';
import { asFilters, tableConditions } from './table-conditions.ts';

/** The nodes of a query's syntax tree. `isPartial`: a pivot or a mistake hides some of them. */
export async function parseJobQuery(connection: DuckDBConnection, sql: string): Promise<{ nodes: Node[]; isPartial: boolean }> {
  const tokens = sqlTokens(sql);
  const parsable = withoutStars(sql, tokens);
  const parsed = await parseQuery(connection, parsable);
  const { statements } = parsed.error ? await parseQuery(connection, withoutPivots(parsable, tokens)) : parsed;
  return { nodes: nodesIn(statements?.[0]?.node), isPartial: Boolean(parsed.error) };
}

/** Errors: InvalidSql. */
export async function nameJobTables(connection: DuckDBConnection, sql: string): Promise<NamedTables> {
  const { nodes, isPartial } = await parseJobQuery(connection, sql);
  const { files, names, states, edits, identifiers, sentPaths } = nameTables(sql, nodes, { isJob: true });
  // A pivot's blanked parts may have further references.
  const conditions = tableConditions(isPartial ? [] : nodes);
  const references = tableReferences(nodes);

  const tables: NamedTables['tables'] = {};
  for (const name of names) {
    // `public.sales` and `sales` are one table under two names.
    const same = references.filter((node) => lastPart(String(node.table_name)) === lastPart(name));
    tables[name] = { name, table: catalogueName(name), ...asFilters(same.map((node) => conditions.get(node) ?? [])) };
  }
  for (const { name, position: _, ...reading } of files) tables[name] = reading;
  for (const { as: name, table, ...at } of states) tables[name] = { name, table, at };
  // The hash of a task's definition depends on this order.
  const ordered = Object.fromEntries([...identifiers].map((name) => [name, tables[name]!]));
  return {
    tables: ordered,
    ...(edits.length > 0 ? { sql: new EditedSql(sql, 0, sql.length, edits).sql } : {}),
    ...((isPartial || sentPaths.length > 0 || nodes.some(isOtherTableFunction)) && { mayOpenFiles: true }),
    ...(sentPaths.length > 0 && { sentPaths }),
  };
}

/** Such as `read_text` and `glob`. */
const isOtherTableFunction = (node: Node): boolean =>
  node.type === 'TABLE_FUNCTION' &&
  !isFileReaderCall(node) &&
  !PURE_TABLE_FUNCTIONS.includes(String((node.function as Node).function_name).toLowerCase());

const lastPart = (name: string): string => name.split('.').at(-1)!.toLowerCase();

/**
 * DuckDB can't serialise `pivot t on …`, whose columns depend on the data. This replaces it by `from t`, and blanks the rest of the pivot, so that
 * every other token keeps its offset.
 */
function withoutPivots(sql: string, tokens: readonly Token[]): string {
  const blank = (text: string): string => ' '.repeat(Buffer.byteLength(text));
  let [edited, done] = ['', 0];
  for (const [i, token] of tokens.entries()) {
    const isStatement = i === 0 || is(tokens[i - 1], '(') || is(tokens[i - 1], ')');
    if (!is(token, 'pivot') || !isStatement || token.start < done) continue;
    let [on, end] = [-1, i + 1];
    for (; end < tokens.length && !is(tokens[end], ')'); end++) {
      if (is(tokens[end], '(')) end = Math.max(end, closingParenthesis(tokens, end));
      else if (on < 0 && is(tokens[end], 'on')) on = end;
    }
    if (on < 0) continue;
    const until = tokens[end]?.start ?? sql.length;
    edited += `${sql.slice(done, token.start)}from ${sql.slice(token.end, tokens[on]!.start)}${blank(sql.slice(tokens[on]!.start, until))}`;
    done = until;
  }
  return edited + sql.slice(done);
}
