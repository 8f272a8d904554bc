import { columnsIn } from './expression-sql.ts';
import type { Expression } from './plan-format.ts';

/**
 * Whether an `asof` join's predicate keeps its meaning when written after `on`. A predicate, such as `l.at - r.at < 5`, filters the match after it is
 * chosen. But DuckDB would use a comparison between the two sides, or a condition on the right side alone, to choose the match. `width` is the column
 * count of the left side.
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
