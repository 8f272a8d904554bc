import { aggregateSql } from './aggregate-sql.ts';
import { expressionSql, typeOf } from './expression-sql.ts';
import type { Aggregate } from './plan-format.ts';
import { column, type SelectItem } from './rows.ts';
import { typeSql } from './type-sql.ts';

/** An aggregate split into a partial step (`first`), run by each instance, and a final step (`last`) that merges the partial results. */
export interface PartialAggregate {
  /** `ofRow` gives the partial result of a single row, without aggregating. */
  first: (SelectItem & { ofRow?: string })[];
  /** @param partials the columns of the first step */
  last(partials: readonly string[]): string;
}

/** Aggregates whose partial results are merged with the same function. */
const SELF_MERGING = new Set(['any_value', 'bit_and', 'bit_or', 'bit_xor', 'bool_and', 'bool_or', 'max', 'min']);
const FIRST = new Set(['arbitrary', 'first']);
const COUNTS = new Set(['count', 'count_star']);
/** Merged with `sum`. Unlike `count`, they return null for no values. */
const SUMS = new Set(['count_if', 'countif', 'sum', 'sum_no_overflow']);
const NUMBER = /^(DECIMAL|DOUBLE|FLOAT|U?(TINY|SMALL|BIG|HUGE)?INT(EGER)?$)/;

/** Splits an aggregate into the two steps. @returns undefined if it needs all rows of a group at once */
export function partialAggregate(aggregate: Aggregate): PartialAggregate | undefined {
  const { name, children, order_bys: order } = aggregate;
  if (order?.orders.length || children.length > 1) return undefined;
  const type = typeSql(aggregate.return_type);
  const whole = { sql: aggregateSql(aggregate, column), type, ofRow: resultOfRow(aggregate) };
  if (SELF_MERGING.has(name) || SUMS.has(name))
    return { first: [whole], last: ([partial]) => `cast(${SUMS.has(name) ? 'sum' : name}(${partial}) as ${type})` };
  if (FIRST.has(name)) {
    // Count the rows too, to tell an instance without rows from one whose first value is null.
    const counted = {
      sql: aggregateSql({ ...aggregate, name: 'count_star', children: [], aggregate_type: 'NON_DISTINCT' }, column),
      type: 'BIGINT',
    };
    return { first: [whole, counted], last: ([partial, count]) => `first(${partial}) filter (where ${count} > 0)` };
  }
  if (COUNTS.has(name)) return { first: [whole], last: ([partial]) => `cast(coalesce(sum(${partial}), 0) as ${type})` };
  if (name === 'avg' && NUMBER.test(typeOf(children[0]!))) return average(aggregate);
  return undefined;
}

function resultOfRow({ name, children: [child], filter }: Aggregate): string | undefined {
  if (filter) return undefined;
  const value = child && expressionSql(child, column);
  if (COUNTS.has(name)) return value ? `(${value}) is not null` : '1';
  return /^(sum|sum_no_overflow|min|max)$/.test(name) ? value : undefined;
}

function average(aggregate: Aggregate): PartialAggregate {
  const { children, filter } = aggregate;
  const [value] = children;
  const filtered = filter ? ` filter (where ${expressionSql(filter, column)})` : '';
  const type = typeOf(value!);
  const sumType = /^(DOUBLE|FLOAT)$/.test(type) ? 'DOUBLE' : type.startsWith('DECIMAL') ? type.replace(/\d+/, '38') : 'HUGEINT';
  const first = [
    { sql: `sum(${expressionSql(value!, column)})${filtered}`, type: sumType, ofRow: resultOfRow({ ...aggregate, name: 'sum' }) },
    { sql: `count(${expressionSql(value!, column)})${filtered}`, type: 'BIGINT', ofRow: resultOfRow({ ...aggregate, name: 'count' }) },
  ];
  if (sumType === 'HUGEINT') return { first, last: ([sum, count]) => integerQuotient(`sum(${sum})`, `sum(${count})`) };
  // DuckDB averages decimals by dividing the unscaled integers. Otherwise 0.30 / 3 would be 0.09999999999999999.
  const [, digits = 0] = /^DECIMAL\(\d+,(\d+)\)$/.exec(type) ?? [];
  const last = ([sum, count]: readonly string[]): string =>
    Number(digits) === 0
      ? `sum(${sum})::DOUBLE / sum(${count})`
      : `round(sum(${sum})::DOUBLE * 1e${digits}) / (sum(${count}) * 1e${digits})`;
  return { first, last };
}

/** A DOUBLE is exact only up to 2^53. A larger sum is divided before rounding, to match the precision of DuckDB's own `avg`. */
const integerQuotient = (sum: string, count: string): string =>
  `case when ${sum} between -${2 ** 53} and ${2 ** 53} then ${sum}::DOUBLE / ${count} else (${sum} // ${count})::DOUBLE + (${sum} % ${count})::DOUBLE / ${count} end`;

const ORDER_INDEPENDENT = new Set([
  'avg',
  'bit_and',
  'bit_or',
  'bit_xor',
  'bool_and',
  'bool_or',
  'count',
  'count_if',
  'count_star',
  'countif',
  'max',
  'min',
  'sum',
  'sum_no_overflow',
]);
const INEXACT_NUMBERS = new Set(['DOUBLE', 'FLOAT']);

/** Whether the result is independent of row order. Floating-point sums differ in the last digits. */
export const isOrderIndependent = ({ name, children }: Aggregate): boolean =>
  ORDER_INDEPENDENT.has(name) && !(/^(avg|sum)/.test(name) && children.some((child) => INEXACT_NUMBERS.has(typeOf(child))));
