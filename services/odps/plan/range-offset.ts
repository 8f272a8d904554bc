import { CannotSplit } from './cannot-split.ts';
import type { Expression, Order } from './plan-format.ts';
import { isSameExpression } from './same-expression.ts';

/**
 * Recovers the offset of a window frame such as `range 2 preceding`. DuckDB's plan only has the frame's boundary (`edge`): `key - 2`, or `key + 2` in
 * descending order. The key is cast to the boundary's type, and may be simplified. @returns the offset as written, or undefined if it is zero
 */
export function rangeOffset(edge: Expression, direction: 'preceding' | 'following', [order]: readonly Order[]): Expression | undefined {
  const isKey = (value: Expression): boolean =>
    order !== undefined && isSameExpression(withoutCasts(value), withoutCasts(order.expression));
  if (isKey(edge)) return undefined;
  const operator = (direction === 'preceding') === (order?.type === 'ASCENDING') ? '-' : '+';
  const [key, offset] = edge.expression_class === 'BOUND_FUNCTION' && edge.name === operator ? edge.children : [];
  if (!key || !offset || !isKey(key)) throw new CannotSplit("the offset of a window's range can't be read from its plan");
  return offset;
}

const withoutCasts = (value: Expression): Expression => (value.expression_class === 'BOUND_CAST' ? withoutCasts(value.child) : value);
