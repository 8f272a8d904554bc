/** Which plans DuckDB can run on more data than fits into its memory. Lists, quantiles and the text of aggregates never go to disk. */

import type { Aggregate, Operator } from './plan-format.ts';

const FIXED_SIZE_AGGREGATE = /^(avg|bool_and|bool_or|count|count_if|count_star|max|min|sum|sum_no_overflow)$/;
const FIXED_SIZE_TYPE = /^(BOOLEAN|DATE|DECIMAL|DOUBLE|FLOAT|TIME[A-Z_ ]*|U?(TINY|SMALL|BIG|HUGE)?INT(EGER)?)$/;

const hasFixedSize = ({ name, aggregate_type: kind, return_type: type }: Aggregate): boolean =>
  kind === 'NON_DISTINCT' && FIXED_SIZE_AGGREGATE.test(name) && FIXED_SIZE_TYPE.test(type.id);

export function canSpill(operator: Operator): boolean {
  if (!operator.children.every(canSpill)) return false;
  switch (operator.type) {
    case 'LOGICAL_AGGREGATE_AND_GROUP_BY':
      return operator.grouping_sets.length <= 1 && operator.expressions.every(hasFixedSize);
    case 'LOGICAL_WINDOW':
      return operator.expressions.every(({ type }) => type !== 'WINDOW_AGGREGATE');
    case 'LOGICAL_DISTINCT':
      return operator.distinct_type === 'DISTINCT';
    default:
      return /^LOGICAL_(GET|PROJECTION|FILTER|COMPARISON_JOIN|ORDER_BY|TOP_N|LIMIT|UNION)$/.test(operator.type);
  }
}
