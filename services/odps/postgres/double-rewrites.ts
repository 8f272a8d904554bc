/**
 * Postgres drivers write doubles with up to 17 digits. DuckDB parses such a literal as a decimal, whose cast to double can round wrongly. Appending
 * an exponent makes DuckDB parse it as a double directly.
 */
import type { Token } from '../core/sql-tokens.ts';
import { is } from '../core/token-reader.ts';
import type { Cast } from './casts.ts';
import type { Rewrite } from './type-rewrites.ts';

const DOUBLE_NAMES: readonly string[] = ['float', 'float8', 'double'];

export const isLongNumber = ({ kind, value }: Token): boolean => kind === 'number' && /^(?=[\d.]{17})\d*\.\d+$/.test(value);

export const asDouble = ({ value, start, end }: Token): Rewrite => ({ edits: [{ start, end, text: `${value}e0` }] });

/** Rewrites literals that become doubles through a cast, or through another item of their array. */
export function doubleRewrites(tokens: readonly Token[], casts: readonly Cast[]): Rewrite[] {
  const doubles = new Set<Token>();
  for (const { operand, type } of casts) {
    const items = DOUBLE_NAMES.includes(tokens[type[0]]!.value) ? tokens.slice(operand[0], operand[1] + 1) : [];
    if (items.every(isLiteralToken)) for (const item of items) doubles.add(item);
  }
  let open = -1;
  for (const [at, token] of tokens.entries()) {
    if (is(token, '[')) open = at;
    if (!is(token, ']') || open < 0) continue;
    const items = tokens.slice(open + 1, at);
    if (items.every(isLiteralToken) && items.some(isDouble)) for (const item of items) doubles.add(item);
    open = -1;
  }
  return [...doubles].filter(isLongNumber).map(asDouble);
}

/** Whether a token can be part of an array of literals. `::` and `float` can, because psycopg2 writes `'NaN'::float` into arrays. */
const isLiteralToken = (token: Token): boolean =>
  token.kind === 'number' ||
  token.kind === 'string' ||
  ['-', ',', '[', ']', 'array', 'null', '::', 'float'].some((each) => is(token, each));

const isDouble = (token: Token): boolean => is(token, 'float') || (token.kind === 'number' && /e/i.test(token.value));
