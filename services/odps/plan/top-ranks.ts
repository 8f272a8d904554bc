/**
 * Top-N pushdown for `qualify row_number() over (…) <= n`: a partition's top rows are among each instance's top rows for it, so instances send only
 * those. The same holds for `rank` and `dense_rank`.
 */
import { combineFragments, type Fragment } from './fragment.ts';
import { widthOf } from './plan-columns.ts';
import type { Expression, Operator, Window } from './plan-format.ts';
import { column, columnsOf, selectFrom } from './rows.ts';
import { rowsAfterGrouping } from './sizes.ts';
import { windowSql } from './window-sql.ts';

const RANKS = new Set(['WINDOW_ROW_NUMBER', 'WINDOW_RANK', 'WINDOW_RANK_DENSE']);
const UPPER_LIMITS = new Set(['COMPARE_EQUAL', 'COMPARE_LESSTHAN', 'COMPARE_LESSTHANOREQUALTO']);

/** With a higher limit, too few rows are dropped to pay for ranking them twice. */
const RANK_MAX = 1000;

/** The n of a filter `rank <= n` among the `conditions` above a window operator. Undefined unless the operator computes only that rank. */
export function rankLimit(
  { children, expressions: [window, ...others] }: Extract<Operator, { type: 'LOGICAL_WINDOW' }>,
  conditions: readonly Expression[],
): number | undefined {
  if (!window || others.length > 0 || !RANKS.has(window.type) || window.arg_orders.length > 0) return undefined;
  const rankIndex = widthOf(children[0]!);
  const limits = conditions.flatMap((condition) => {
    if (condition.expression_class !== 'BOUND_COMPARISON' || !UPPER_LIMITS.has(condition.type)) return [];
    const { left, right } = condition;
    const isLimit = left.expression_class === 'BOUND_REF' && left.index === rankIndex && right.expression_class === 'BOUND_CONSTANT';
    return isLimit ? [Number(right.value.value)] : [];
  });
  return limits.find((limit) => limit >= 1 && limit <= RANK_MAX);
}

/** Keeps the rows whose rank within their own instance is at most `limit`. */
export function topRanks(input: Fragment, window: Window, limit: number): Fragment {
  const rows = selectFrom(input, new Map(columnsOf(input, 'r')), ` qualify ${windowSql(window, column)} <= ${limit}`);
  return combineFragments(
    [input],
    rows,
    input.spread,
    window.partitions.length > 0 ? rowsAfterGrouping(input.size) : Math.min(input.size, limit),
  );
}
