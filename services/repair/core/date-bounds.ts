/**
 * Finds out how the date limits the rows of a query, by comparing the query for two dates. Only a range with the date at both ends has the rows of
 * a period. An open-ended one, such as `due < '{date}'`, chooses from the present state.
 */

import { type Node, nodesIn, type ParsedSql } from '../../datasets/core/syntax-nodes.ts';
import type { ColumnCondition } from '../../fuxi/tables-contract.ts';
import { isSameValue } from './same-value.ts';

export interface DateBounds {
  /** The date bounds all rows on both sides. */
  isClosed: boolean;
  /** The columns that any condition compares with the date, in lower case. */
  columns: string[];
}

type Side = 'lower' | 'upper';
interface Bound {
  subject: string;
  side: Side;
}

const BOTH: Side[] = ['lower', 'upper'];
/** The sides on which a comparison or a function bounds its first operand. `~~` is `like`. */
const SIDES = new Map<unknown, Side[]>([
  ...['COMPARE_EQUAL', 'COMPARE_NOT_DISTINCT_FROM', 'COMPARE_IN', '~~', 'starts_with'].map((name): [string, Side[]] => [name, BOTH]),
  ...['COMPARE_GREATERTHAN', 'COMPARE_GREATERTHANOREQUALTO', '>', '>='].map((name): [string, Side[]] => [name, ['lower']]),
  ...['COMPARE_LESSTHAN', 'COMPARE_LESSTHANOREQUALTO', '<', '<='].map((name): [string, Side[]] => [name, ['upper']]),
]);
/** The fields of DuckDB's syntax tree that choose rows. */
const CONDITIONS = ['where_clause', 'condition', 'having', 'qualify', 'filter'];

const hasBothSides = (bounds: readonly Bound[]): boolean =>
  bounds.some((a) => bounds.some((b) => a.subject === b.subject && a.side !== b.side));

/** For the conditions of one reference to a SQL table. */
export function conditionBounds(conditions: readonly ColumnCondition[], twins: readonly ColumnCondition[] = []): DateBounds {
  const bounds = conditions.flatMap(({ column, operator, values }, i): Bound[] => {
    const dated = values.map((value, at) => !isSameValue(value, twins[i]?.values[at]));
    const sides = operator === 'between' ? BOTH.filter((_, at) => dated[at]) : dated.includes(true) ? (SIDES.get(operator) ?? BOTH) : [];
    return sides.map((side) => ({ subject: column.toLowerCase(), side }));
  });
  return { isClosed: hasBothSides(bounds), columns: bounds.map(({ subject }) => subject) };
}

/** @param isOutside a query for a database may also have the date in a table's name or arguments */
export function queryBounds(query: ParsedSql, twin: ParsedSql, isOutside: boolean): DateBounds {
  const root = query.statements?.[0]?.node;
  const dated = differingNodes(root, twin.statements?.[0]?.node);

  function isClosed(node: Node, outerCtes: ReadonlyMap<string, boolean>): boolean {
    const ctes = new Map(outerCtes);
    for (const { key, value } of ((node.cte_map as Node | undefined)?.map ?? []) as { key: string; value: { query: { node: Node } } }[])
      ctes.set(key.toLowerCase(), isClosed(value.query.node, ctes));
    const below = (child: unknown): boolean => isClosed(child as Node, ctes);
    const closes = (...conditions: unknown[]): boolean => hasBothSides(conditions.flatMap((each) => boundsOf(each, dated)));
    switch (node.type) {
      case 'SELECT_NODE': {
        if ((node.from_table as Node).type !== 'EMPTY')
          return closes(node.where_clause, node.having, node.qualify) || below(node.from_table);
        const subqueries = nodesIn(node.select_list).filter((each) => each.class === 'SUBQUERY');
        return subqueries.length > 0 && subqueries.every(below);
      }
      case 'SET_OPERATION_NODE':
        return operandsOf(node).every(below);
      case 'SUBQUERY':
        return below((node.subquery as Node).node);
      case 'PIVOT':
        return below(node.source);
      case 'JOIN':
        if (node.ref_type === 'CROSS' || node.join_type === 'FULL') return operandsOf(node).every(below);
        if (node.join_type === 'INNER' || node.join_type === 'SEMI') return closes(node.condition) || operandsOf(node).some(below);
        return below(node.join_type === 'RIGHT' ? node.right : node.left);
      case 'BASE_TABLE':
      case 'TABLE_FUNCTION':
        return ctes.get(String(node.table_name).toLowerCase()) ?? (isOutside && dated.has(node));
      default:
        return false;
    }
  }

  const conditions = nodesIn(root).flatMap((node) => CONDITIONS.flatMap((field) => termsOf(node[field])));
  return {
    isClosed: root !== undefined && isClosed(root, new Map()),
    columns: columnsIn(conditions.filter((each) => dated.has(each))).map((names) => names.at(-1)!.toLowerCase()),
  };
}

function boundsOf(condition: unknown, dated: ReadonlySet<unknown>): Bound[] {
  if (!dated.has(condition)) return [];
  const node = condition as Node;
  const operands = operandsOf(node);
  const bound = (operand: unknown, sides: readonly Side[], limits: readonly unknown[]): Bound[] => {
    const subject = columnsIn(operand).join().toLowerCase();
    const isDate = (limit: unknown): boolean => dated.has(limit) && columnsIn(limit).length === 0;
    return subject && limits.every(isDate) ? sides.map((side) => ({ subject, side })) : [];
  };
  if (node.type === 'CONJUNCTION_AND') return operands.flatMap((each) => boundsOf(each, dated));
  if (node.type === 'CONJUNCTION_OR') {
    const branches = operands.map((each) => boundsOf(each, dated));
    return branches.every(hasBothSides) ? branches[0]! : [];
  }
  if (node.type === 'COMPARE_BETWEEN') return BOTH.flatMap((side) => bound(node.input, [side], [node[side]]));
  const sides = SIDES.get(node.function_name ?? node.type) ?? [];
  const mirrored = sides.map((side): Side => (side === 'lower' ? 'upper' : 'lower'));
  return [...bound(operands[0], sides, operands.slice(1)), ...bound(node.right, mirrored, [node.left])];
}

const operandsOf = ({ left, right, children = [] }: Node): Node[] => (left ? [left, right] : children) as Node[];

const termsOf = (condition: unknown): unknown[] =>
  (condition as Node | undefined)?.class === 'CONJUNCTION' ? operandsOf(condition as Node).flatMap(termsOf) : [condition];

const columnsIn = (expression: unknown): string[][] =>
  nodesIn(expression).flatMap((node) => (node.class === 'COLUMN_REF' ? [node.column_names as string[]] : []));

/** The nodes of a tree that differ from those of its twin in more than their position in the text. */
function differingNodes(tree: unknown, twin: unknown): Set<unknown> {
  const found = new Set<unknown>();
  const differs = (a: unknown, b: unknown): boolean => {
    if (typeof a !== 'object' || a === null) return a !== b;
    for (const [field, value] of Object.entries(a))
      if (field !== 'query_location' && differs(value, (b as Node | undefined)?.[field])) found.add(a);
    return found.has(a);
  };
  differs(tree, twin);
  return found;
}
