/**
 * Decides from its syntax tree whether a query maps each row of some tables, the *traced* ones, to one row. Only such a query can be applied to the
 * changed rows alone. Select lists, `order by` and `union all` are safe, also in CTEs and subqueries. All else is a hazard, and so is
 * a volatile value.
 */

import type { DuckDBConnection } from '@duckdb/node-api';
import { type RowHazard, type RowMapping, SOURCE_ROWS, type TracedRows, UNKNOWN_MAPPING, UNKNOWN_ROWS } from '../row-mapping-contract.ts';
import { aggregates } from './analyze-query.ts';
import { volatileFunctions } from './is-repeatable.ts';
import { calledFunctions, type Node, nodesIn, parseSql } from './syntax-tree.ts';
import { groupsOf, isExpansion, nodesOutsideSubqueries, originsOf, withAliases } from './trace-columns.ts';
import { findVolatile } from './volatile-values.ts';

/** Undefined for rows that are made of no traced table. */
type Rows = TracedRows | undefined;

interface Scope {
  rowsOf(table: string): Rows;
  aggregates: ReadonlySet<string>;
  volatile: ReadonlySet<string>;
  found: Omit<RowMapping, 'rows'>;
}

/** These choose the latest row of a group, which is among the changed ones. */
const CHOICES = ['arg_max', 'argmax', 'max_by'];

/** @param traced by lowercase name. @default all tables */
export async function mapRows(connection: DuckDBConnection, sql: string, traced?: ReadonlyMap<string, TracedRows>): Promise<RowMapping> {
  const { statements } = await parseSql(connection, sql);
  if (statements?.length !== 1) return UNKNOWN_MAPPING;
  const found: Scope['found'] = { hazards: [], totals: [] };
  const rowsOf = (table: string): Rows => (traced ? traced.get(table) : SOURCE_ROWS);
  const volatile = await volatileFunctions(connection);
  const rows = traceQuery(statements[0]!.node, { rowsOf, aggregates: await aggregates(connection), volatile, found });
  return { hazards: [...new Set(found.hazards)], totals: found.totals, rows };
}

function traceQuery(node: Node, outer: Scope): Rows {
  let scope = outer;
  for (const { key, value } of (node.cte_map as { map: { key: string; value: Node }[] }).map) {
    const before = scope;
    let traced: { rows: Rows } | undefined;
    // A CTE that nothing reads is no hazard.
    const trace = (): Rows => (traced ??= { rows: renamed(traceQuery(queryIn(value.query), before), value.aliases) }).rows;
    scope = { ...before, rowsOf: (table) => (table === key.toLowerCase() ? trace() : before.rowsOf(table)) };
  }
  const rows = node.type === 'SELECT_NODE' ? traceSelect(node, scope) : traceSet(node, scope);
  if (rows && (node.modifiers as Node[]).some(({ type }) => type !== 'ORDER_MODIFIER')) scope.found.hazards.push('choice');
  return rows;
}

function traceSet(node: Node, scope: Scope): Rows {
  if (node.type !== 'SET_OPERATION_NODE') return traceUnknown(node, scope);
  const rows = combined([node.left, node.right].map((side) => traceQuery(side as Node, scope)));
  if (rows && !(node.setop_all && String(node.setop_type).startsWith('UNION'))) scope.found.hazards.push('choice');
  return rows;
}

function traceSelect(node: Node, scope: Scope): Rows {
  const { from_table: from, cte_map: _, ...clauses } = node;
  const own = nodesOutsideSubqueries(clauses);
  const subqueries = own.filter((each) => each.class === 'SUBQUERY').map(({ subquery }) => queryIn(subquery));
  const rows = combined([traceTable(from as Node, scope), ...subqueries.map((query) => traceQuery(query, scope))]);
  if (!rows) return undefined;
  const isAggregate = (each: Node): boolean => each.class === 'FUNCTION' && scope.aggregates.has(String(each.function_name));
  const isGrouped = (node.group_sets as unknown[]).length > 0 || node.aggregate_handling !== 'STANDARD_HANDLING';
  const { isVolatile, clocks } = findVolatile(node.select_list as Node[], scope.volatile, rows.clocks);
  const uses: [RowHazard, unknown][] = [
    ['filter', node.where_clause ?? node.having],
    ['choice', node.qualify ?? node.sample],
    ['expansion', own.some(isExpansion)],
    ['join', tablesIn(subqueries).length > 0],
    ['aggregate', isGrouped || own.some((each) => isAggregate(each) || each.class === 'WINDOW')],
    ['volatile', isVolatile],
  ];
  scope.found.hazards.push(...uses.flatMap(([hazard, isUsed]) => (isUsed ? hazard : [])));
  if (own.some((each) => isAggregate(each) && !CHOICES.includes(String(each.function_name))))
    for (const groups of groupsOf(node, isAggregate)) addTotal(scope, rows, groups);
  const selected = withAliases(rows, node.select_list as Node[]);
  for (const { type, partitions } of own) if (type === 'WINDOW_AGGREGATE') addTotal(scope, selected, partitions);
  return { ...selected, clocks, isExpanded: rows.isExpanded || own.some(isExpansion) };
}

function traceTable(table: Node, scope: Scope): Rows {
  const rows = renamed(traceUnsampled(table, scope), table.column_name_alias);
  if (rows && table.sample) scope.found.hazards.push('choice');
  return rows;
}

function traceUnsampled(table: Node, scope: Scope): Rows {
  if (table.type === 'BASE_TABLE') return scope.rowsOf(String(table.table_name).toLowerCase());
  if (table.type === 'SUBQUERY') return traceQuery(queryIn(table.subquery), scope);
  if (table.type === 'JOIN') return traceJoin([table.left, table.right] as Node[], table.condition, scope);
  if (table.type !== 'PIVOT' || (table.aggregates as Node[]).length > 0) return traceUnknown(table, scope);
  const unpivoted = traceTable(table.source as Node, scope);
  if (unpivoted) scope.found.hazards.push('expansion');
  return unpivoted && { ...unpivoted, isExpanded: true };
}

function traceJoin(sides: Node[], condition: unknown, scope: Scope): Rows {
  const rows = combined([...sides.map((side) => traceTable(side, scope)), traceUnknown(condition, scope)]);
  if (!rows) return undefined;
  const parts = sides.find((side) => tablesIn(side).length === 0);
  scope.found.hazards.push(parts ? 'expansion' : 'join');
  if (!parts) return rows;
  const names = [parts.alias, ...((parts.column_name_alias ?? []) as string[])];
  const added = names.map((name): [string, string[]] => [String(name).toLowerCase(), []]);
  return { ...rows, isExpanded: true, origins: rows.origins && new Map([...rows.origins, ...added]) };
}

function traceUnknown(part: unknown, scope: Scope): Rows {
  const rows = combined(tablesIn(part).map((name) => scope.rowsOf(name)));
  if (!rows) return undefined;
  scope.found.hazards.push('unknown');
  const calls = calledFunctions(nodesIn(part));
  const hasTotal = calls.some((name) => scope.aggregates.has(name) && !CHOICES.includes(name));
  if (hasTotal && !rows.isExpanded && !nodesIn(part).some(isExpansion)) scope.found.totals.push([]);
  return UNKNOWN_ROWS;
}

function addTotal({ found }: Scope, { isExpanded, origins }: TracedRows, groups: unknown): void {
  if (!isExpanded || nodesIn(groups).length === 0) found.totals.push([]);
  else if (origins && !nodesIn(groups).some((each) => each.class === 'STAR')) found.totals.push(originsOf(groups, origins));
}

function combined(sides: Rows[]): Rows {
  const all = sides.filter((rows) => rows !== undefined);
  if (all.length < 2) return all[0];
  return { isExpanded: all.some(({ isExpanded }) => isExpanded), origins: undefined };
}

/** Columns that are renamed by position can't be followed without the source's schema. */
const renamed = (rows: Rows, aliases: unknown = []): Rows =>
  rows && (aliases as string[]).length > 0 ? { ...rows, origins: undefined } : rows;

const queryIn = (statement: unknown): Node => (statement as { node: Node }).node;

const tablesIn = (part: unknown): string[] =>
  nodesIn(part).flatMap(({ type, table_name: name }) => (type === 'BASE_TABLE' ? String(name).toLowerCase() : []));
