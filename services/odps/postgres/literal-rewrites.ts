/**
 * Literals that DuckDB parses differently from Postgres: `'\x6869'` as bytes, `'{1,2}'` as an array, `'0044-03-15 BC'` as a date. In a text column
 * the same literals must stay unchanged, so rewriting depends on the type, from a cast or inferred by the engine.
 */
import { type DuckDBType, DuckDBTypeId as Id } from '@duckdb/node-api';
import { quoted } from '../../datasets/client.ts';
import type { Token } from '../core/sql-tokens.ts';
import { is } from '../core/token-reader.ts';
import type { Cast } from './casts.ts';
import { asDouble, isLongNumber } from './double-rewrites.ts';
import { parameterText } from './parameter-text.ts';
import { isUntyped } from './parameters.ts';
import { type PostgresType, postgresType, postgresTypeOf } from './postgres-types.ts';
import type { Rewrite } from './type-rewrites.ts';

const HEX_BYTES = /^\\x[\da-f\s]*$/i;
/** Postgres rejects `'\xAA\xBB'`, so such a literal can keep its DuckDB meaning. */
const DUCKDB_BYTES = /^\\x.*\\x/s;
/** Matches the literals that may need rewriting: bytea, an array (but not a JSON object), a BC date, a time with PM or a zone, an interval with mixed signs. */
const SPECIAL =
  /^\\x|\\\\|\\[0-3][0-7]{2}|^\s*\{(?!\s*"[^"]*"\s*:)|^\d.* BC$|^\d.*:[\d.]+( ?[APap][Mm]| [A-Za-z]{2}[Tt])$|^-\d+ \w+ .*\+\d/;

const TYPES: Readonly<Record<string, string>> = {
  bytea: 'bytea',
  date: 'date',
  time: 'time',
  timestamp: 'timestamp',
  timestamptz: 'timestamptz',
  interval: 'interval',
};

const hasLiteral = (tokens: readonly Token[], { operand: [first, last] }: Cast): boolean =>
  first === last && tokens[first]!.kind === 'string';

/** Rewrites literals that have a cast. Errors: PostgresError if Postgres would reject one. */
export function castLiteralRewrites(tokens: readonly Token[], casts: readonly Cast[]): Rewrite[] {
  return casts.flatMap((cast) => {
    if (!hasLiteral(tokens, cast)) return [];
    const literal = tokens[cast.operand[0]]!;
    const [word, next] = tokens.slice(cast.type[0], cast.type[1] + 1);
    const value = is(word, 'timestamp') && is(next, 'with') ? 'timestamptz' : word!.value;
    const name = Object.hasOwn(TYPES, value) ? TYPES[value]! : 'text';
    return rewriteAs(literal, postgresType(is(tokens[cast.type[1]], ']') ? `_${name}` : name), '');
  });
}

/** The literals without a cast whose meaning depends on their type. */
export function untypedLiterals(tokens: readonly Token[], casts: readonly Cast[]): Token[] {
  const typed = new Set(casts.filter((cast) => hasLiteral(tokens, cast)).map(({ operand }) => operand[0]));
  // The engine already parses the numbers of `insert … values` exactly, and there can be very many.
  const isInsertValues = is(tokens[0], 'insert') && !tokens.some((token) => is(token, 'select'));
  return tokens.flatMap((token, at) => {
    if (token.kind === 'string') return !typed.has(at) && SPECIAL.test(token.value) ? [token] : [];
    return !isInsertValues && isLongNumber(token) ? [withSign(tokens, at)] : [];
  });
}

/** Includes a leading minus in the number's token. Types are inferred by putting a parameter in its place, and `-$1` would get none. */
function withSign(tokens: readonly Token[], at: number): Token {
  const number = tokens[at]!;
  const isNegative = is(tokens[at - 1], '-') && ['=', '<', '>', '(', ',', 'between', 'and'].some((each) => is(tokens[at - 2], each));
  return isNegative ? { ...number, value: `-${number.value}`, start: tokens[at - 1]!.start } : number;
}

/** Rewrites a literal without a cast, according to the `type` that the engine inferred for it, if any. */
export function untypedLiteralRewrites(literal: Token, type: DuckDBType | undefined): Rewrite[] {
  const { kind, value } = literal;
  if (kind === 'number') return type?.typeId === Id.DOUBLE ? [asDouble(literal)] : [];
  if (type && !isUntyped(type)) return rewriteAs(literal, postgresTypeOf(type), type.typeId === Id.BLOB ? '::blob' : '');
  return HEX_BYTES.test(value)
    ? [{ edits: [], note: "a literal that begins with \\x is not read as bytea here. For bytes, write '\\x…'::bytea" }]
    : [];
}

function rewriteAs({ value, start, end }: Token, type: PostgresType, cast: string): Rewrite[] {
  const isDuckDbSyntax = type.item ? !value.trimStart().startsWith('{') : type.name === 'bytea' && DUCKDB_BYTES.test(value);
  const text = isDuckDbSyntax ? value : parameterText(Buffer.from(value), type, false);
  return text === value && cast === '' ? [] : [{ edits: [{ start, end, text: quoted(text) + cast }] }];
}
