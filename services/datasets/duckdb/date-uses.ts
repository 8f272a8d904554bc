/**
 * Finds how a query uses a column of dates in a locale's format. Unlike regional numbers, many such columns have no certain reading, and the query is
 * then refused. So only the uses that show in the query count.
 */
import type { DuckDBConnection } from '@duckdb/node-api';
import type { RegionalDates } from '../contract.ts';
import { isMonth } from '../core/date-formats.ts';
import { uncomparableDates, uncomparableList } from '../core/regional-dates.ts';
import { otherReferences, type TableOfColumns } from './other-references.ts';
import { findUses, hasTextLiteral, isEquality, operandsOf, orders, textOf, type Use } from './regional-uses.ts';
import { expressionSql, type Node, nodesIn } from './syntax-tree.ts';

const SQL_DATE = /^\d{4}-\d\d?-\d\d?/;

/** `day = '2026-01-03'` compares dates, and `day = '1/3/2026'` text. */
const equalsText = (node: Node): boolean =>
  isEquality(node) && hasTextLiteral(node) && !operandsOf(node).some((operand) => SQL_DATE.test(textOf(operand) ?? ''));

interface DateContext {
  /** The column's position, if the query reads only one table. */
  position: number | undefined;
  /** Another column of the query has dates of the same format that stay text. */
  hasTextPeer: boolean;
}

export function dateUseOf(nodes: readonly Node[], name: string, { example }: RegionalDates, { position, hasTextPeer }: DateContext): Use {
  // Months such as 12/2025 may be codes, which only an order would get wrong.
  if (isMonth(example) && !ordersText(nodes, name, position)) return 'text';
  const { isColumn, hasTextUses, isRedefined, ...uses } = findUses(nodes, name, { equalsText, position });
  // Only its text can equal that of the peer.
  const onlyMatches = nodes.every((node) => !node.class || !operandsOf(node).some(isColumn) || matchesColumns(node));
  if (hasTextPeer && onlyMatches && !ordersText(nodes, name, position)) return 'text';
  const isCompared = uses.isCompared || nodes.some(ordersAllColumns);
  if (hasTextUses) return isCompared && !isRedefined ? 'both' : 'text';
  return isCompared || nodes.some((node) => groupsBy(node, isColumn, name)) ? 'values' : 'text';
}

/** For dates that stay text. Equal text is an equal date, so only their order is wrong. */
export function ordersText(nodes: readonly Node[], name: string, position?: number, others?: ReadonlySet<Node>): boolean {
  const { isOrdered, isRedefined } = findUses(nodes, name, { equalsText, position, others, followsValues: true });
  return (isOrdered || nodes.some(ordersAllColumns)) && !isRedefined;
}

/** @returns the refusal of a query that orders dates which stay text */
export async function orderOfTextDates(
  connection: DuckDBConnection,
  nodes: readonly Node[],
  tables: readonly TableOfColumns[],
): Promise<string | undefined> {
  const columns = tables.flatMap((table) => table.columns);
  for (const [i, column] of columns.entries()) {
    const { name, dates, nestedDates = [] } = column;
    const position = tables.length === 1 ? i : undefined;
    const isOrdered = (others?: ReadonlySet<Node>): boolean => ordersText(nodes, name.toLowerCase(), position, others);
    if (dates?.staysText && isOrdered() && isOrdered(otherReferences(nodes, tables, column))) return uncomparableDates(column, dates);
    for (const key of nestedDates) {
      const rules = { equalsText, position: -1, isNested: true, isMap: key.isMap, followsValues: true };
      const { isColumn, isOrdered, isRedefined } = findUses(nodes, key.name.toLowerCase(), rules);
      const written = isOrdered && !isRedefined && nodes.find(isColumn);
      if (!written) continue;
      const sql = await expressionSql(connection, written);
      const isList = nodes.some((node) => /^(list|array)_/.test(String(node.function_name)) && operandsOf(node).includes(written));
      return isList ? uncomparableList(key, sql) : uncomparableDates(key, key, sql);
    }
  }
  return undefined;
}

const matchesColumns = (node: Node): boolean =>
  (node.class === 'SUBQUERY' && node.comparison_type === 'COMPARE_EQUAL') ||
  /^(row|(try_)?strptime)$/.test(String(node.function_name)) ||
  ((isEquality(node) || /DISTINCT_FROM$/.test(String(node.type))) && operandsOf(node).every((operand) => operand.class === 'COLUMN_REF'));

/** As `max(columns(*))` does. */
const ordersAllColumns = (node: Node): boolean => orders(node) && operandsOf(node).some((operand) => operand.class === 'STAR');

/** Whether the node tests the column's values for equality, without an operator. `1/3/2026` equals `01/03/2026` only as a date. */
function groupsBy(node: Node, isColumn: (node: Node) => boolean, name: string): boolean {
  const listOf = (field: unknown): Node[] => (Array.isArray(field) ? field : []);
  const selects = (query: Node): boolean => listOf(query.select_list).some(isColumn);
  if (node.type === 'SELECT_NODE') {
    const keys = listOf(node.group_expressions);
    const distinct = listOf(node.modifiers).find(({ type }) => type === 'DISTINCT_MODIFIER');
    const distinctKeys = listOf(distinct?.distinct_on_targets);
    const groupsSelected = keys.length > 0 || node.aggregate_handling === 'FORCE_AGGREGATES' || (distinct && distinctKeys.length === 0);
    return [...keys, ...distinctKeys].some(isColumn) || (Boolean(groupsSelected) && selects(node));
  }
  if (node.type === 'SET_OPERATION_NODE') return !(node.setop_all && /^UNION/.test(String(node.setop_type))) && nodesIn(node).some(selects);
  if (node.class === 'SUBQUERY') return selects((node.subquery as Node).node as Node);
  if (node.class === 'FUNCTION') return node.distinct === true && operandsOf(node).some(isColumn);
  return listOf(node.partitions).some(isColumn) || listOf(node.using_columns).some((shared) => String(shared).toLowerCase() === name);
}
