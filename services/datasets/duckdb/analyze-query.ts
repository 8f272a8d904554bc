/**
 * Static analysis of a query: which columns it references, and whether it works row by row. Only a row-by-row query can be split across instances and
 * its results concatenated. When in doubt, a query counts as not row by row.
 */

import type { DuckDBConnection } from '@duckdb/node-api';
import type { QueryText } from '../contract.ts';
import { textsOf } from '../core/query-texts.ts';
import { type Node, nodesIn, parseSql } from './syntax-tree.ts';

export interface QueryAnalysis {
  /** Referenced column names, in lowercase. */
  columns: ReadonlySet<string>;
  /** The query reads all columns, as `select *` does. */
  isStar: boolean;
  /** It may take a whole row as one value, as `to_json(input)` does. */
  namesRows?: boolean;
}

export async function analyzeWithViews(connection: DuckDBConnection, query: QueryText): Promise<QueryAnalysis> {
  const all = await Promise.all(textsOf(query).map((sql) => analyzeQuery(connection, sql)));
  return {
    columns: new Set(all.flatMap(({ columns }) => [...columns])),
    isStar: all.some(({ isStar }) => isStar),
    namesRows: all.some(({ namesRows }) => namesRows),
  };
}

export async function analyzeQuery(connection: DuckDBConnection, sql: string): Promise<QueryAnalysis> {
  const { statements } = await parseSql(connection, sql);
  // DuckDB can't serialise a pivot.
  if (statements?.length !== 1) return { columns: new Set(), isStar: true };
  const { node } = statements[0]!;
  const columns = new Set<string>();
  for (const { class: kind, column_names: names, using_columns: shared } of nodesIn(node))
    for (const name of ((kind === 'COLUMN_REF' ? names : shared) ?? []) as string[]) columns.add(name.toLowerCase());
  const isStar = nodesIn(node).some(({ class: kind }) => kind === 'STAR');
  return { columns, isStar, namesRows: namesRows(nodesIn(node)) };
}

function namesRows(nodes: readonly Node[]): boolean {
  const tables = nodes.filter(({ type }) => type === 'BASE_TABLE' || type === 'TABLE_FUNCTION');
  const names = new Set(tables.map(({ alias, table_name }) => String(alias || table_name).toLowerCase()));
  return nodes.some(
    ({ class: kind, column_names }) => kind === 'COLUMN_REF' && names.has((column_names as string[]).join('.').toLowerCase()),
  );
}

/** Only the query itself can read a task's `input`, so its views don't matter. */
export async function isRowByRow(connection: DuckDBConnection, sql: string): Promise<boolean> {
  const { statements } = await parseSql(connection, sql);
  return statements?.length === 1 && dependenceOfQuery(statements[0]!.node, new Map(), await aggregates(connection)) === 'each';
}

let cachedAggregates: Promise<ReadonlySet<string>> | undefined;
/** Cached: the aggregate functions are the same in every database, and listing them is slow. */
export const aggregates = (connection: DuckDBConnection): Promise<ReadonlySet<string>> => (cachedAggregates ??= readAggregates(connection));

async function readAggregates(connection: DuckDBConnection): Promise<ReadonlySet<string>> {
  const answer = await connection.runAndReadAll(
    "select distinct function_name, function_type, coalesce(macro_definition, '') from duckdb_functions() where function_type in ('aggregate', 'macro')",
  );
  const found = answer.getRows().map((row) => row.map(String)) as [name: string, type: string, definition: string][];
  const names = new Set(found.flatMap(([name, type]) => (type === 'aggregate' ? [name] : [])));
  for (const [name, type, definition] of found)
    if (type === 'macro' && [...definition.matchAll(/(\w+)"?\(/g)].some(([, called]) => names.has(called!))) names.add(name);
  return names;
}

/** How a table or query depends on the task's table `input`: not at all, on each row independently, or on several rows together. */
type InputDependence = 'none' | 'each' | 'several';
type CteDependences = ReadonlyMap<string, InputDependence>;

function dependenceOfQuery(node: Node, outer: CteDependences, aggregates: ReadonlySet<string>): InputDependence {
  const ctes = new Map(outer);
  for (const { key, value } of ((node.cte_map as Node).map ?? []) as { key: string; value: { query: { node: Node } } }[])
    ctes.set(key.toLowerCase(), dependenceOfQuery(value.query.node, ctes, aggregates));
  const hasModifiers = (node.modifiers as Node[]).length > 0;
  if (node.type === 'SET_OPERATION_NODE') {
    const [left, right] = [node.left, node.right].map((side) => dependenceOfQuery(side as Node, ctes, aggregates));
    if (left === 'none' && right === 'none') return 'none';
    return node.setop_type === 'UNION' && node.setop_all && left === 'each' && right === 'each' && !hasModifiers ? 'each' : 'several';
  }
  if (node.type !== 'SELECT_NODE') return 'several';
  const { from_table: from, modifiers: _, cte_map: __, ...rest } = node;
  const rows = dependenceOfTable(from as Node, ctes, aggregates);
  if (readsInput([rest, ...(rows === 'none' ? [] : [conditionsIn(from as Node)])], ctes)) return 'several';
  if (rows !== 'each') return rows;
  const needsSeveralRows = nodesIn(rest).some(
    ({ class: kind, function_name: name }) => kind === 'WINDOW' || (kind === 'FUNCTION' && aggregates.has(String(name))),
  );
  const isGrouped =
    (node.group_expressions as unknown[]).length > 0 ||
    (node.group_sets as unknown[]).length > 0 ||
    node.aggregate_handling !== 'STANDARD_HANDLING' ||
    Boolean(node.having || node.qualify || node.sample);
  return needsSeveralRows || isGrouped || hasModifiers ? 'several' : 'each';
}

/** By join type, the sides of the join on which `input` can be split across instances without changing the result. */
const INPUT_SIDES: Readonly<Record<string, readonly ('left' | 'right')[]>> = {
  INNER: ['left', 'right'],
  LEFT: ['left'],
  RIGHT: ['right'],
  SEMI: ['left'],
  ANTI: ['left'],
};

function dependenceOfTable(table: Node, ctes: CteDependences, aggregates: ReadonlySet<string>): InputDependence {
  if (table.type === 'BASE_TABLE') {
    const name = String(table.table_name).toLowerCase();
    const rows = ctes.get(name) ?? (name === 'input' ? 'each' : 'none');
    return rows === 'each' && table.sample ? 'several' : rows;
  }
  if (table.type === 'SUBQUERY' && !table.sample) return dependenceOfQuery((table.subquery as { node: Node }).node, ctes, aggregates);
  if (table.type === 'JOIN' && ['REGULAR', 'CROSS', 'NATURAL', 'IMPLICIT_CROSS'].includes(String(table.ref_type))) {
    const sides = {
      left: dependenceOfTable(table.left as Node, ctes, aggregates),
      right: dependenceOfTable(table.right as Node, ctes, aggregates),
    };
    const withInput = (['left', 'right'] as const).filter((side) => sides[side] !== 'none');
    if (withInput.length === 0) return 'none';
    const [side] = withInput;
    return withInput.length === 1 && sides[side!] === 'each' && INPUT_SIDES[String(table.join_type)]?.includes(side!) ? 'each' : 'several';
  }
  return readsInput(table, ctes) ? 'several' : 'none';
}

function conditionsIn(table: Node): unknown {
  if (table.type !== 'JOIN') return [];
  return [table.condition, conditionsIn(table.left as Node), conditionsIn(table.right as Node)];
}

const readsInput = (part: unknown, ctes: CteDependences): boolean =>
  nodesIn(part).some(({ type, table_name: table }) => {
    const name = String(table).toLowerCase();
    return type === 'BASE_TABLE' && (ctes.get(name) ?? (name === 'input' ? 'each' : 'none')) !== 'none';
  });
