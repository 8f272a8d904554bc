import type { Expression } from './plan-format.ts';

/** Compares two expressions of DuckDB's plan, ignoring source positions and aliases. */
export function isSameExpression(one: Expression, other: Expression): boolean {
  const text = (expression: Expression): string =>
    JSON.stringify(expression, function (key, value) {
      return key === 'query_location' || (key === 'alias' && 'expression_class' in this) ? undefined : value;
    });
  return text(one) === text(other);
}
