import { withColumns } from './computed-columns.ts';
import { type Fragment, madeOf, ONCE } from './fragment.ts';
import { operatorRows, type UnaryOperator } from './operator-sql.ts';
import { comparesWholeRows } from './plan-columns.ts';
import type { Expression } from './plan-format.ts';
import { isSameExpression } from './same-expression.ts';
import { FEW_ROWS, filtered, grouped } from './sizes.ts';
import type { Splitting } from './splitting.ts';
import { isSharedOutBy, keepingOnly, moved } from './spread-keys.ts';
import { rankLimit, topRanks } from './top-ranks.ts';

type Of<Type> = Extract<UnaryOperator, { type: Type }>;

/** Plans operators that process each row independently. @param needed the result columns that are used */
export function splitRowByRow(
  operator: Of<'LOGICAL_PROJECTION' | 'LOGICAL_FILTER' | 'LOGICAL_UNNEST'>,
  input: Fragment,
  needed: ReadonlySet<number>,
): Fragment {
  const rows = operatorRows(operator, input, needed);
  const isQuickScan = input.isQuickScan && operator.type !== 'LOGICAL_UNNEST';
  if (operator.type !== 'LOGICAL_PROJECTION') {
    const size = operator.type === 'LOGICAL_FILTER' ? filtered(input.size) : input.size;
    return { ...madeOf([input], rows, keepingOnly(input.spread, needed), size), isQuickScan };
  }
  const placesOf = (place: number): number[] =>
    [...needed].filter((i) => {
      const expression = operator.expressions[i]!;
      return expression.expression_class === 'BOUND_REF' && expression.index === place;
    });
  return { ...madeOf([input], rows, moved(input.spread, placesOf)), isQuickScan };
}

export function splitOrder(
  operator: Of<'LOGICAL_ORDER_BY'>,
  input: Fragment,
  needed: ReadonlySet<number>,
  { stages, notes }: Splitting,
): Fragment {
  if (input.spread.kind === 'parts' && input.size > FEW_ROWS) notes.add('the order of the rows: one instance sorts them');
  const gathered = input.spread.kind === 'parts' ? stages.gather(input) : input;
  return madeOf([gathered], operatorRows(operator, gathered, needed), ONCE);
}

/** Applies the limit in each instance first, since the overall top rows are among each instance's top rows. */
export function splitLimit(
  operator: Of<'LOGICAL_TOP_N' | 'LOGICAL_LIMIT'>,
  input: Fragment,
  needed: ReadonlySet<number>,
  { stages }: Splitting,
): Fragment {
  if (input.spread.kind === 'whole') return madeOf([input], operatorRows(operator, input, needed), ONCE, rowsOf(operator, input.size));
  const first = firstOfEach(operator);
  const candidates = first
    ? madeOf([input], operatorRows(first, input, new Set(input.types.keys())), input.spread, rowsOf(first, input.size))
    : input;
  const gathered = stages.gather(candidates);
  return madeOf([gathered], operatorRows(operator, gathered, needed), ONCE, rowsOf(operator, gathered.size));
}

/** The limit that each instance applies locally. @returns undefined if it is not a constant row count */
function firstOfEach(operator: Of<'LOGICAL_TOP_N' | 'LOGICAL_LIMIT'>): typeof operator | undefined {
  if (operator.type === 'LOGICAL_TOP_N') return { ...operator, limit: sum(operator.limit, operator.offset), offset: 0 };
  const { limit_val: limit, offset_val: offset } = operator;
  if (limit.type !== 'CONSTANT_VALUE' || !['UNSET', 'CONSTANT_VALUE'].includes(offset.type)) return undefined;
  const rows = sum(limit.constant_integer, offset.type === 'UNSET' ? 0 : offset.constant_integer);
  return { ...operator, limit_val: { ...limit, constant_integer: rows }, offset_val: { ...offset, type: 'UNSET' } };
}

function rowsOf(operator: Of<'LOGICAL_TOP_N' | 'LOGICAL_LIMIT'>, size: number): number {
  if (operator.type === 'LOGICAL_TOP_N') return Math.min(size, Number(operator.limit));
  return operator.limit_val.type === 'CONSTANT_VALUE' ? Math.min(size, Number(operator.limit_val.constant_integer)) : size;
}

const MOST_ROWS = 2n ** 63n - 1n;

/** Adds limit and offset, saturating because the limit can already be the largest BIGINT. */
function sum(limit: number | string, offset: number | string): string {
  const rows = BigInt(limit) + BigInt(offset);
  return String(rows < MOST_ROWS ? rows : MOST_ROWS);
}

export function splitDistinct(
  operator: Of<'LOGICAL_DISTINCT'>,
  input: Fragment,
  needed: ReadonlySet<number>,
  { stages }: Splitting,
): Fragment {
  const isExact = comparesWholeRows(operator);
  const here = (rows: Fragment, columns = needed): Fragment => {
    const spread = rows.spread.kind === 'whole' && !isExact ? ONCE : keepingOnly(rows.spread, columns);
    return madeOf([rows], operatorRows(operator, rows, columns), spread, grouped(rows.size));
  };
  if (input.spread.kind === 'whole') return here(input);
  const { fragment, indexes } = withColumns(here(input, new Set(input.types.keys())), operator.distinct_targets);
  return here(isSharedOutBy(input.spread, indexes) ? fragment : stages.bringTogether(fragment, indexes));
}

/** Plans a window, which needs all rows with equal `partition by` keys in one instance. @param conditions of a filter directly above it */
export function splitWindow(
  operator: Of<'LOGICAL_WINDOW'>,
  input: Fragment,
  needed: ReadonlySet<number>,
  { stages, notes }: Splitting,
  conditions: readonly Expression[] = [],
): Fragment {
  const here = (rows: Fragment): Fragment =>
    madeOf([rows], operatorRows(operator, rows, needed), rows.spread.kind === 'whole' ? ONCE : keepingOnly(rows.spread, needed));
  if (input.spread.kind === 'whole') return here(input);
  const [first = [], ...others] = operator.expressions.map(({ partitions }) => partitions);
  const common = first.filter((key) => others.every((keys) => keys.some((other) => isSameExpression(key, other))));
  const limit = rankLimit(operator, conditions);
  const sent = limit === undefined ? input : topRanks(input, operator.expressions[0]!, limit);
  const { fragment, indexes } = withColumns(sent, common);
  if (isSharedOutBy(input.spread, indexes)) return here(input);
  const together = stages.bringTogether(fragment, indexes);
  if (together.spread.kind === 'whole' && sent.size > FEW_ROWS) notes.add('a window function over all rows: one instance calculates it');
  return here(together);
}
