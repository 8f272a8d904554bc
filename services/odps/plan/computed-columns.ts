import { expressionSql, typeOf } from './expression-sql.ts';
import { combineFragments, type Fragment } from './fragment.ts';
import type { Expression } from './plan-format.ts';
import { column, columnsOf, type SelectItem, selectFrom } from './rows.ts';

/** Computed columns get indexes from here on, above the column indexes of any plan. */
const FIRST_INDEX = 1_000_000;

/** Adds a column for each expression that is not a column already, so that rows can be partitioned by them. Also returns the column indexes. */
export function withKeyColumns(input: Fragment, expressions: readonly Expression[]): { fragment: Fragment; indexes: number[] } {
  const added: [number, SelectItem][] = [];
  const indexes = expressions.map((expression) => {
    if (expression.expression_class === 'BOUND_REF') return expression.index;
    const index = FIRST_INDEX + added.length;
    added.push([index, { sql: expressionSql(expression, column), type: typeOf(expression) }]);
    return index;
  });
  if (added.length === 0) return { fragment: input, indexes };
  const existing = columnsOf(input, 'r');
  return {
    fragment: {
      ...combineFragments([input], selectFrom(input, new Map([...existing, ...added])), input.spread),
      divisible: input.divisible,
    },
    indexes,
  };
}
