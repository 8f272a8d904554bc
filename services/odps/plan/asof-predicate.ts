import { columnsIn } from './expression-sql.ts';
import type { Expression } from './plan-format.ts';

/**
 * An `asof` join's predicate filters the match after it is chosen, as in `l.at - r.at < 5`. Written after `on`, a comparison between the two sides or
 * a condition on the right side alone would instead affect which row matches.
 * @param width column count of the left side
 * @returns whether DuckDB would parse its SQL as a predicate again
 */
export function staysPredicate(predicate: Expression, width: number): boolean {
  const hasRight = (part: Expression): boolean => columnsIn(part).some((index) => index >= width);
  const hasBoth = (part: Expression): boolean => hasRight(part) && columnsIn(part).some((index) => index < width);
  if (!hasRight(predicate)) return true;
  if (predicate.expression_class === 'BOUND_CONJUNCTION' && predicate.type === 'CONJUNCTION_AND')
    return predicate.children.every((part) => staysPredicate(part, width));
  if (predicate.expression_class === 'BOUND_COMPARISON') return hasBoth(predicate.left) || hasBoth(predicate.right);
  return hasBoth(predicate.expression_class === 'BOUND_BETWEEN' ? predicate.input : predicate);
}
