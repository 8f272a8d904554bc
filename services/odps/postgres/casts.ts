/** Finds the casts in a statement's tokens, in all three forms: `x::t`, `cast(x as t)` and `t 'text'`. */
import { closingParenthesis } from '../core/rename-tables.ts';
import type { Token } from '../core/sql-tokens.ts';
import { is } from '../core/token-reader.ts';

/** Indexes of the first and the last token. */
export type Span = readonly [first: number, last: number];

export interface Cast {
  readonly whole: Span;
  readonly operand: Span;
  /** Includes the type's modifiers and array brackets. */
  readonly type: Span;
}

/** Words that continue a type name, as in `timestamp with time zone`. */
const TYPE_WORDS = new Set('precision varying with without time zone'.split(' '));
/** Keywords that are not a function name before `(`, nor a type name before a string. */
const KEYWORDS = new Set(
  `select distinct all from where on and or not case when then else by having in is like ilike between set values limit offset
  as qualify using to escape join for both leading trailing placing similar glob`.split(/\s+/),
);

export function findCasts(tokens: readonly Token[]): Cast[] {
  const casts: Cast[] = [];
  const byEnd = new Map<number, Cast>();
  const open: number[] = [];
  const add = (cast: Cast): void => {
    casts.push(cast);
    byEnd.set(cast.whole[1], cast);
  };
  for (const [at, token] of tokens.entries()) {
    if (is(token, '(')) open.push(at);
    else if (is(token, ')')) open.pop();
    if (!tokens[at + 1]) break;
    const bracket = open.at(-1) ?? -1;
    if (is(token, '::') && at > 0) {
      const [first, type] = [operandStart(tokens, at - 1, byEnd), typeSpan(tokens, at + 1)];
      add({ whole: [first, type[1]], operand: [first, at - 1], type });
    } else if (is(token, 'as') && (is(tokens[bracket - 1], 'cast') || is(tokens[bracket - 1], 'try_cast'))) {
      const type = typeSpan(tokens, at + 1);
      if (is(tokens[type[1] + 1], ')')) add({ whole: [bracket - 1, type[1] + 1], operand: [bracket + 1, at - 1], type });
    } else if (token.kind === 'word' && !KEYWORDS.has(token.value) && tokens[at + 1]!.kind === 'string') {
      // `timestamp with time zone '…'`, but not `x at time zone '…'`.
      const first = token.value === 'zone' ? at - 3 : at;
      if (first === at || is(tokens[first], 'timestamp')) add({ whole: [first, at + 1], operand: [at + 1, at + 1], type: [first, at] });
    }
  }
  return casts;
}

function typeSpan(tokens: readonly Token[], first: number): Span {
  let last = first;
  for (;;) {
    const next = tokens[last + 1];
    if (is(next, '.') && tokens[last + 2]) last += 2;
    else if (next?.kind === 'word' && TYPE_WORDS.has(next.value)) last++;
    else if (is(next, '[') && is(tokens[last + 2], ']')) last += 2;
    else if (is(next, '[') && is(tokens[last + 3], ']')) last += 3;
    else if (is(next, '(') && closingParenthesis(tokens, last + 1) > 0) last = closingParenthesis(tokens, last + 1);
    else return [first, last];
  }
}

/** Finds the first token of the `::` operand that ends at `last`. @param casts earlier casts, by their last token */
function operandStart(tokens: readonly Token[], last: number, casts: ReadonlyMap<number, Cast>): number {
  const cast = casts.get(last);
  if (cast) return cast.whole[0];
  const token = tokens[last];
  if (is(token, 'end')) return opening(tokens, last, 'case', 'end');
  if (!is(token, ')') && !is(token, ']')) {
    const continues = last >= 2 && (is(tokens[last - 1], '.') || is(tokens[last - 1], 'over'));
    return continues ? operandStart(tokens, last - 2, casts) : last;
  }
  const first = is(token, ')') ? opening(tokens, last, '(', ')') : opening(tokens, last, '[', ']');
  const before = tokens[first - 1];
  if ((is(before, 'over') || is(before, 'filter')) && is(tokens[first - 2], ')')) return operandStart(tokens, first - 2, casts);
  const isName = before?.kind === 'quoted' || (before?.kind === 'word' && !KEYWORDS.has(before.value) && before.value !== 'zone');
  const isSubscript = is(token, ']') && (is(before, ')') || is(before, ']'));
  return isName || isSubscript ? operandStart(tokens, first - 1, casts) : first;
}

function opening(tokens: readonly Token[], last: number, open: string, close: string): number {
  for (let at = last, depth = 0; at >= 0; at--) {
    depth += Number(is(tokens[at], close)) - Number(is(tokens[at], open));
    if (depth === 0) return at;
  }
  return last;
}
