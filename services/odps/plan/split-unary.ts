/**
 * Plans the operators that have one input. The input's rows are either replicated, so that every instance of a stage has all of them (`whole`), or
 * partitioned across the instances (`parts`). An operator that needs equal keys in one instance first shuffles the rows by key (`stages.colocate`). A
 * fragment that only scans a table is marked `isQuickScan`, because running it again is cheaper than storing its rows.
 */

import { withKeyColumns } from './computed-columns.ts';
import { combineFragments, type Fragment, SINGLE_INSTANCE } from './fragment.ts';
import { operatorRows, type UnaryOperator } from './operator-sql.ts';
import { comparesWholeRows } from './plan-columns.ts';
import type { Expression } from './plan-format.ts';
import { isSameExpression } from './same-expression.ts';
import { FEW_RESULT_ROWS, FEW_ROWS, rowsAfterFilter, rowsAfterGrouping } from './sizes.ts';
import { partitionByRanges } from './sort-by-ranges.ts';
import type { SplitContext } from './split-context.ts';
import { isPartitionedBy, keepingOnly, remapKeys } from './spread-keys.ts';
import { rankLimit, topRanks } from './top-ranks.ts';

type OperatorOf<Type> = Extract<UnaryOperator, { type: Type }>;

/** Plans operators that process each row independently. In this file, `needed` has the indexes of the result columns that are used. */
export function splitRowByRow(
  operator: OperatorOf<'LOGICAL_PROJECTION' | 'LOGICAL_FILTER' | 'LOGICAL_UNNEST'>,
  input: Fragment,
  needed: ReadonlySet<number>,
): Fragment {
  const rows = operatorRows(operator, input, needed);
  const isQuickScan = input.isQuickScan && operator.type !== 'LOGICAL_UNNEST';
  if (operator.type !== 'LOGICAL_PROJECTION') {
    const size = operator.type === 'LOGICAL_FILTER' ? rowsAfterFilter(input.size) : input.size;
    return { ...combineFragments([input], rows, keepingOnly(input.spread, needed), size), isQuickScan, divisible: input.divisible };
  }
  const indexesOf = (index: number): number[] =>
    [...needed].filter((i) => {
      const expression = operator.expressions[i]!;
      return expression.expression_class === 'BOUND_REF' && expression.index === index;
    });
  return { ...combineFragments([input], rows, remapKeys(input.spread, indexesOf)), isQuickScan, divisible: input.divisible };
}

export function splitOrder(
  operator: OperatorOf<'LOGICAL_ORDER_BY'>,
  input: Fragment,
  needed: ReadonlySet<number>,
  { stages, notes, partitions, sortedByRanges }: SplitContext,
): Fragment {
  if (input.spread.kind === 'parts' && operator === sortedByRanges && input.size > FEW_RESULT_ROWS) {
    const ranges = partitionByRanges(input, operator.orders, partitions, stages);
    return combineFragments([ranges], operatorRows(operator, ranges, needed), ranges.spread);
  }
  if (input.spread.kind === 'parts' && input.size > FEW_ROWS) notes.add('the order of the rows: one instance sorts them');
  const gathered = input.spread.kind === 'parts' ? stages.broadcast(input) : input;
  return combineFragments([gathered], operatorRows(operator, gathered, needed), SINGLE_INSTANCE);
}

/** Applies the limit in each instance first, since the overall top rows are among each instance's top rows. */
export function splitLimit(
  operator: OperatorOf<'LOGICAL_TOP_N' | 'LOGICAL_LIMIT'>,
  input: Fragment,
  needed: ReadonlySet<number>,
  { stages }: SplitContext,
): Fragment {
  if (input.spread.kind === 'whole')
    return combineFragments([input], operatorRows(operator, input, needed), SINGLE_INSTANCE, rowsOf(operator, input.size));
  const first = localLimit(operator);
  const candidates = first
    ? combineFragments([input], operatorRows(first, input, new Set(input.types.keys())), input.spread, rowsOf(first, input.size))
    : input;
  const gathered = stages.broadcast(candidates);
  return combineFragments([gathered], operatorRows(operator, gathered, needed), SINGLE_INSTANCE, rowsOf(operator, gathered.size));
}

/** The limit that each instance applies locally. @returns undefined if it is not a constant row count */
function localLimit(operator: OperatorOf<'LOGICAL_TOP_N' | 'LOGICAL_LIMIT'>): typeof operator | undefined {
  if (operator.type === 'LOGICAL_TOP_N') return { ...operator, limit: sum(operator.limit, operator.offset), offset: 0 };
  const { limit_val: limit, offset_val: offset } = operator;
  if (limit.type !== 'CONSTANT_VALUE' || !['UNSET', 'CONSTANT_VALUE'].includes(offset.type)) return undefined;
  const rows = sum(limit.constant_integer, offset.type === 'UNSET' ? 0 : offset.constant_integer);
  return { ...operator, limit_val: { ...limit, constant_integer: rows }, offset_val: { ...offset, type: 'UNSET' } };
}

function rowsOf(operator: OperatorOf<'LOGICAL_TOP_N' | 'LOGICAL_LIMIT'>, size: number): number {
  if (operator.type === 'LOGICAL_TOP_N') return Math.min(size, Number(operator.limit));
  return operator.limit_val.type === 'CONSTANT_VALUE' ? Math.min(size, Number(operator.limit_val.constant_integer)) : size;
}

const BIGINT_MAX = 2n ** 63n - 1n;

/** Adds limit and offset, saturating because the limit can already be the largest BIGINT. */
function sum(limit: number | string, offset: number | string): string {
  const rows = BigInt(limit) + BigInt(offset);
  return String(rows < BIGINT_MAX ? rows : BIGINT_MAX);
}

export function splitDistinct(
  operator: OperatorOf<'LOGICAL_DISTINCT'>,
  input: Fragment,
  needed: ReadonlySet<number>,
  { stages }: SplitContext,
): Fragment {
  const isExact = comparesWholeRows(operator);
  const applyLocally = (rows: Fragment, columns = needed): Fragment => {
    const spread = rows.spread.kind === 'whole' && !isExact ? SINGLE_INSTANCE : keepingOnly(rows.spread, columns);
    return combineFragments([rows], operatorRows(operator, rows, columns), spread, rowsAfterGrouping(rows.size));
  };
  if (input.spread.kind === 'whole') return applyLocally(input);
  const { fragment, indexes } = withKeyColumns(applyLocally(input, new Set(input.types.keys())), operator.distinct_targets);
  return applyLocally(isPartitionedBy(input.spread, indexes) ? fragment : stages.colocate(fragment, indexes));
}

/** Plans a window, which needs all rows with equal `partition by` keys in one instance. `conditions` are those of a filter directly above it. */
export function splitWindow(
  operator: OperatorOf<'LOGICAL_WINDOW'>,
  input: Fragment,
  needed: ReadonlySet<number>,
  { stages, notes }: SplitContext,
  conditions: readonly Expression[] = [],
): Fragment {
  const applyLocally = (rows: Fragment): Fragment =>
    combineFragments(
      [rows],
      operatorRows(operator, rows, needed),
      rows.spread.kind === 'whole' ? SINGLE_INSTANCE : keepingOnly(rows.spread, needed),
    );
  if (input.spread.kind === 'whole') return applyLocally(input);
  const [first = [], ...others] = operator.expressions.map(({ partitions }) => partitions);
  const common = first.filter((key) => others.every((keys) => keys.some((other) => isSameExpression(key, other))));
  const limit = rankLimit(operator, conditions);
  const candidates = limit === undefined ? input : topRanks(input, operator.expressions[0]!, limit);
  const { fragment, indexes } = withKeyColumns(candidates, common);
  if (isPartitionedBy(input.spread, indexes)) return applyLocally(input);
  const colocated = stages.colocate(fragment, indexes);
  if (colocated.spread.kind === 'whole' && candidates.size > FEW_ROWS)
    notes.add('a window function over all rows: one instance calculates it');
  return applyLocally(colocated);
}
