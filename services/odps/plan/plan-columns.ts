/** Works out the columns of the operators in DuckDB's logical plan. */
import { columnsIn } from './expression-sql.ts';
import type { Join, Operator } from './plan-format.ts';

/** The number of columns in an operator's output. */
export function widthOf(operator: Operator): number {
  switch (operator.type) {
    case 'LOGICAL_GET':
      return operator.projection_ids.length || operator.column_indexes.length;
    case 'LOGICAL_PROJECTION':
      return operator.expressions.length;
    case 'LOGICAL_WINDOW':
    case 'LOGICAL_UNNEST':
      return widthOf(operator.children[0]!) + operator.expressions.length;
    case 'LOGICAL_AGGREGATE_AND_GROUP_BY':
      return operator.groups.length + operator.expressions.length + operator.grouping_functions.length;
    case 'LOGICAL_UNION':
    case 'LOGICAL_EXCEPT':
    case 'LOGICAL_INTERSECT':
      return operator.column_count;
    case 'LOGICAL_MATERIALIZED_CTE':
      return widthOf(operator.children[1]!);
    case 'LOGICAL_CTE_REF':
    case 'LOGICAL_DELIM_GET':
      return operator.chunk_types.length;
    case 'LOGICAL_EXPRESSION_GET':
      return operator.expr_types.length;
    case 'LOGICAL_EMPTY_RESULT':
      return operator.return_types.length;
    case 'LOGICAL_DUMMY_SCAN':
      return 1;
    case 'LOGICAL_FILTER':
    case 'LOGICAL_ORDER_BY':
    case 'LOGICAL_TOP_N':
    case 'LOGICAL_LIMIT':
    case 'LOGICAL_DISTINCT':
      return widthOf(operator.children[0]!);
    default:
      return joinWidth(operator);
  }
}

function joinWidth({ join_type: kind = 'INNER', children }: Join): number {
  const [left, right] = children.map(widthOf) as [number, number];
  if (kind === 'MARK') return left + 1;
  if (kind === 'SEMI' || kind === 'ANTI') return left;
  return kind.startsWith('RIGHT_') ? right : left + right;
}

/** Whether a `distinct` compares all columns. False for `distinct on`, and for `select distinct a … order by b`, whose rows also carry `b`. */
export function comparesWholeRows(operator: Extract<Operator, { type: 'LOGICAL_DISTINCT' }>): boolean {
  const compared = operator.distinct_targets.flatMap((target) => (target.expression_class === 'BOUND_REF' ? [target.index] : []));
  return new Set(compared).size === widthOf(operator);
}

export type NeededColumns = ReadonlyMap<Operator, ReadonlySet<number>>;

/**
 * Column pruning: finds the columns of each operator that its ancestors use, so that only those are sent between stages. DuckDB's own optimiser for
 * this (`column_lifetime`) must be off, since its plans can't be serialised.
 */
export function neededColumns(root: Operator): NeededColumns {
  const needed = new Map<Operator, Set<number>>();
  const cteColumns = new Map<number, Set<number>>();
  const visit = (operator: Operator, columns: Iterable<number>): void => {
    const wanted = new Set(columns);
    needed.set(operator, wanted);
    if (operator.type === 'LOGICAL_CTE_REF') {
      const used = cteColumns.get(operator.cte_index) ?? new Set();
      for (const column of wanted) used.add(column);
      cteColumns.set(operator.cte_index, used);
    }
    if (operator.type !== 'LOGICAL_MATERIALIZED_CTE') {
      for (const [i, below] of neededOfChildren(operator, wanted).entries()) visit(operator.children[i]!, below);
      return;
    }
    visit(operator.children[1]!, wanted);
    visit(operator.children[0]!, cteColumns.get(operator.table_index) ?? []);
  };
  visit(root, columnsUpTo(widthOf(root)));
  return needed;
}

export const columnsUpTo = (width: number): number[] => Array.from({ length: width }, (_, i) => i);

function neededOfChildren(operator: Operator, wanted: ReadonlySet<number>): Iterable<number>[] {
  const { type, children } = operator;
  switch (type) {
    case 'LOGICAL_PROJECTION':
      return [columnsIn([...wanted].map((i) => operator.expressions[i]))];
    case 'LOGICAL_AGGREGATE_AND_GROUP_BY':
      return [columnsIn([operator.groups, operator.expressions.filter((_, i) => wanted.has(operator.groups.length + i))])];
    case 'LOGICAL_WINDOW':
    case 'LOGICAL_UNNEST': {
      const width = widthOf(children[0]!);
      return [[...[...wanted].filter((i) => i < width), ...columnsIn(operator.expressions)]];
    }
    case 'LOGICAL_FILTER':
      return [[...wanted, ...columnsIn(operator.expressions)]];
    case 'LOGICAL_ORDER_BY':
    case 'LOGICAL_TOP_N':
      return [[...wanted, ...columnsIn(operator.orders)]];
    case 'LOGICAL_LIMIT':
      return [wanted];
    case 'LOGICAL_DISTINCT':
      return [
        comparesWholeRows(operator)
          ? columnsUpTo(widthOf(operator))
          : [...wanted, ...columnsIn([operator.distinct_targets, operator.order_by])],
      ];
    case 'LOGICAL_UNION':
      return children.map(() => wanted);
    case 'LOGICAL_EXCEPT':
    case 'LOGICAL_INTERSECT':
      return children.map(() => columnsUpTo(operator.column_count));
    default:
      return 'join_type' in operator || type === 'LOGICAL_CROSS_PRODUCT' ? neededOfSides(operator as Join, wanted) : [];
  }
}

function neededOfSides(join: Join, wanted: ReadonlySet<number>): number[][] {
  const left = join.children[0]!;
  const { join_type: kind = 'INNER', conditions = [], duplicate_eliminated_columns: keys, delim_flipped: isFlipped } = join;
  const width = widthOf(left);
  const returned = kind.startsWith('RIGHT_') ? [...wanted].map((i) => i + width) : [...wanted].filter((i) => i < width || kind !== 'MARK');
  const both = [...returned, ...columnsIn([join.predicate, join.condition])];
  const keyColumns = columnsIn(keys);
  return [
    [...both.filter((i) => i < width), ...columnsIn(conditions.map((condition) => condition.left)), ...(isFlipped ? [] : keyColumns)],
    [
      ...both.filter((i) => i >= width).map((i) => i - width),
      ...columnsIn(conditions.map((condition) => condition.right)),
      ...(isFlipped ? keyColumns : []),
    ],
  ];
}
