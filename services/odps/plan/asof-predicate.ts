import { columnsIn } from './expression-sql.ts';
import type { Expression } from './plan-format.ts';

/**
 * The predicate of an `asof` join tests the match after it was chosen, as in `l.at - r.at < 5`. Behind `on`, a comparison of the two sides or a condition on the right side
 * alone would take part in the choice instead.
 * @param width of the left side
 * @returns whether DuckDB reads its SQL as a predicate again
 */
export function staysPredicate(predicate: Expression, width: number): boolean {
  const hasRight = (part: Expression): boolean => columnsIn(part).some((place) => place >= width);
  const hasBoth = (part: Expression): boolean => hasRight(part) && columnsIn(part).some((place) => place < width);
  if (!hasRight(predicate)) return true;
  if (predicate.expression_class === 'BOUND_CONJUNCTION' && predicate.type === 'CONJUNCTION_AND')
    return predicate.children.every((part) => staysPredicate(part, width));
  if (predicate.expression_class === 'BOUND_COMPARISON') return hasBoth(predicate.left) || hasBoth(predicate.right);
  return hasBoth(predicate.expression_class === 'BOUND_BETWEEN' ? predicate.input : predicate);
}
