/**
 * Rewrites type names whose meaning differs between Postgres and DuckDB. In DuckDB, `float` has 4 bytes, `numeric` has three decimals, and a cast to
 * `bytea` decodes only the first pair of hex digits.
 */
import type { Edit } from '../core/edited-sql.ts';
import type { Token } from '../core/sql-tokens.ts';
import { asTimeSql, asTimestamptzSql } from '../core/time-casts.ts';
import { is } from '../core/token-reader.ts';
import type { Cast, Span } from './casts.ts';
import type { Definition } from './definitions.ts';
import { toDecimal } from './parameters.ts';

/** Edits that must be applied together, with a notice for the client. */
export interface Rewrite {
  readonly edits: readonly Edit[];
  readonly note?: string | undefined;
}

/** Scale for an unconstrained `numeric`, a type that DuckDB lacks. Multiplying adds scales; with ten, three factors fit in 38 digits. */
const FACTOR_SCALE = 10;
/** Scale for a cast to an unconstrained `numeric`. It holds every digit of a double of at least 0.01. */
const CAST_SCALE = 18;
const NUMERIC_NAMES: readonly string[] = ['numeric', 'decimal', 'dec'];

const decimal = (scale: number): string => `decimal(38, ${scale})`;
const ADVICE = 'For other limits, write numeric(precision, scale) or double precision';
const COLUMN_NOTE = `numeric without a precision is numeric(38, ${FACTOR_SCALE}) here, so values with more decimals are refused. ${ADVICE}`;
const JSONB_NOTE = 'a jsonb column is json here, so values keep their spaces and the order of their keys, and compare as text';
const castNote = (scale: number): string => `a cast to numeric without a precision rounds to ${scale} decimals here. ${ADVICE}`;

const AS_BYTES = String.raw`lambda v: case when typeof(v) <> 'VARCHAR' then v::blob
  when regexp_full_match(v::varchar, '\\x([0-9a-fA-F]{2})*') then unhex(substr(v::varchar, 3))
  when not contains(v::varchar, '\') then encode(v::varchar) else v::blob end`;

export function typeRewrites(tokens: readonly Token[], casts: readonly Cast[], definitions: readonly Definition[]): Rewrite[] {
  const defined = definitions.map(({ type }): Rewrite => {
    const name = tokens[type[0]]!;
    return is(name, 'jsonb')
      ? { edits: [replace(name, name, 'json')], note: JSONB_NOTE }
      : renameTypes(tokens, type, FACTOR_SCALE, COLUMN_NOTE);
  });
  return [...defined, ...casts.map((cast) => castRewrite(tokens, cast))].filter(({ edits }) => edits.length > 0);
}

function castRewrite(tokens: readonly Token[], cast: Cast): Rewrite {
  const [first, last] = cast.type;
  const name = first === last ? tokens[first]!.value : '';
  if (NUMERIC_NAMES.includes(name)) return numericCast(tokens, cast);
  if (is(tokens[first], 'bytea') && last - first <= 2) return bytesCast(tokens, cast);
  return timeCast(tokens, cast) ?? renameTypes(tokens, cast.type, CAST_SCALE, castNote(CAST_SCALE));
}

/** Renames `float` and `numeric`, also inside arrays and structs. `note` is sent to the client if the type contains a numeric. */
function renameTypes(tokens: readonly Token[], [first, last]: Span, scale: number, note: string): Rewrite {
  // Skip names followed by `(`, which have a precision, or by another word, which are field names.
  const names = tokens
    .slice(first, last + 1)
    .filter((_, i, type) => !type[i + 1] || [',', ')', '[', 'array'].some((each) => is(type[i + 1], each)));
  const floats = names.filter(({ value }) => value === 'float');
  const numerics = names.filter(({ value }) => NUMERIC_NAMES.includes(value));
  const edits = [...floats.map((name) => replace(name, name, 'double')), ...numerics.map((name) => replace(name, name, decimal(scale)))];
  return { edits, note: numerics.length > 0 ? note : undefined };
}

function numericCast(tokens: readonly Token[], { whole, operand, type }: Cast): Rewrite {
  const name = tokens[type[0]]!;
  const [first, last] = [tokens[operand[0]]!, tokens[operand[1]]!];
  const literal = numberLiteral(tokens.slice(operand[0], operand[1] + 1));
  if (literal) {
    // The cast can become the type of a new column, which later rows must fit too.
    const scale = Math.max(literal.scale, is(tokens[0], 'create') ? FACTOR_SCALE : 0);
    return { edits: [replace(first, last, `'${literal}'`), replace(name, name, decimal(scale))] };
  }
  if (first === last && is(first, 'null')) return { edits: [replace(name, name, decimal(FACTOR_SCALE))] };
  const scale = is(tokens[whole[0] - 1], '*') || is(tokens[whole[1] + 1], '*') ? FACTOR_SCALE : CAST_SCALE;
  const note = isRoundedAnyway(tokens, whole) ? undefined : castNote(scale);
  if (first === last && (first.kind === 'parameter' || first.kind === 'string'))
    return { edits: [replace(name, name, decimal(scale))], note };
  // Cast through text, which has the digits that users expect. A direct cast would turn 1234567.89 into 1234567.889999999897.
  const asText = is(tokens[type[0] - 1], '::') ? [after(last, '::varchar')] : [before(first, '('), after(last, ')::varchar')];
  return { edits: [...asText, replace(name, name, decimal(scale))], note };
}

function numberLiteral(operand: readonly Token[]): ReturnType<typeof toDecimal> {
  const isText = operand.length === 1 && operand[0]!.kind === 'string';
  // A sign is a separate token. `toDecimal` rejects any other arithmetic.
  const isNumber = operand.every((token) => token.kind === 'number' || is(token, '-') || is(token, '+'));
  return isText || isNumber ? toDecimal(operand.map(({ value }) => value.trim()).join('')) : undefined;
}

/** Whether the cast is in `round(x::numeric, 2)`, the usual way to round a double in Postgres. */
function isRoundedAnyway(tokens: readonly Token[], [first, last]: Span): boolean {
  if (!is(tokens[first - 2], 'round') || !is(tokens[first - 1], '(')) return false;
  const [comma, decimals, end] = tokens.slice(last + 1, last + 4);
  return is(comma, ')') || (is(comma, ',') && Number(decimals?.value) <= CAST_SCALE && is(end, ')'));
}

/** Rewrites `bytea` casts of computed values and arrays. Literals and parameters are converted before the engine sees them. */
function bytesCast(tokens: readonly Token[], cast: Cast): Rewrite {
  if (isConstant(tokens, cast)) return { edits: [] };
  return castByLambda(tokens, cast, isTryCast(tokens, cast) ? AS_BYTES.replaceAll('v::blob', 'try_cast(v as blob)') : AS_BYTES);
}

/** Rewrites casts to `time` and `timestamptz` of what may be text. */
function timeCast(tokens: readonly Token[], cast: Cast): Rewrite | undefined {
  const words = tokens
    .slice(cast.type[0], cast.type[1] + 1)
    .map(({ value }) => value)
    .join(' ')
    .replace(/ \[ \]$/, '');
  const type = /^time( without time zone)?$/.test(words)
    ? 'time'
    : /^timestamp(tz| with time zone)$/.test(words)
      ? 'timestamptz'
      : undefined;
  if (!type || isConstant(tokens, cast)) return undefined;
  const how = isTryCast(tokens, cast) ? 'try_cast' : 'cast';
  const ofText = (type === 'time' ? asTimeSql : asTimestamptzSql)('v::varchar', how);
  return castByLambda(tokens, cast, `lambda v: case when typeof(v) = 'VARCHAR' then ${ofText} else ${how}(v as ${type}) end`);
}

const isTryCast = (tokens: readonly Token[], { whole, operand }: Cast): boolean =>
  whole[0] < operand[0] && is(tokens[whole[0]], 'try_cast');

const isConstant = (tokens: readonly Token[], { operand: [first, last] }: Cast): boolean =>
  first === last && (['string', 'parameter'].includes(tokens[first]!.kind) || is(tokens[first], 'null'));

function castByLambda(tokens: readonly Token[], { whole, operand, type }: Cast, lambda: string): Rewrite {
  const first = tokens[operand[0]]!;
  // A scalar is wrapped in a list too, so that it is evaluated only once.
  const [head, tail] = is(tokens[type[1]], ']') ? ['', `, ${lambda})`] : ['[', `], ${lambda})[1]`];
  const start = { start: tokens[whole[0]]!.start, end: first.start, text: `list_transform(${head}` };
  return { edits: [start, replace(tokens[operand[1] + 1]!, tokens[whole[1]]!, tail)] };
}

const replace = (first: Token, last: Token, text: string): Edit => ({ start: first.start, end: last.end, text });
const before = ({ start }: Token, text: string): Edit => ({ start, end: start, text });
const after = ({ end }: Token, text: string): Edit => ({ start: end, end, text });
