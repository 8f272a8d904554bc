import { DuckDBDecimalValue, type DuckDBType, type DuckDBValue, DuckDBTypeId as Id } from '@duckdb/node-api';
import { parameterText } from './parameter-text.ts';
import { PostgresError } from './postgres-error.ts';
import { type PostgresType, postgresType, postgresTypeOf } from './postgres-types.ts';

/** How the value of a Postgres client's parameter, such as `$1`, is decoded and passed to the SQL engine. */
export interface Parameter {
  /** The type described to the client, and used to decode binary values. */
  readonly type: PostgresType;
  /** The type used to decode text values. */
  readonly textType: PostgresType;
  /** If set, the engine gets a value of this type. Otherwise it gets a string and casts it to `castTo`. */
  readonly engineType?: DuckDBType;
  readonly castTo?: string;
}

/** Types that are parsed here. The engine parses all others from text. */
const PARSED_HERE = ['bool', 'int2', 'int4', 'int8', 'float4', 'float8', 'numeric'];
/** Each type can hold the values of those before it. */
const WIDENING_ORDER: readonly string[] = ['int2', 'int4', 'int8', 'numeric', 'float4', 'float8'];

export const isUntyped = ({ typeId }: DuckDBType): boolean => typeId === Id.ANY || typeId === Id.SQLNULL;

/** `declared` is the client's type, and `expected` the engine's inferred one. `guess` applies if neither is known, as in `select $1`. */
export function planParameter(declared: PostgresType | undefined, expected: DuckDBType, guess: PostgresType): Parameter {
  const inferred = isUntyped(expected) ? undefined : postgresTypeOf(expected);
  // Many clients send everything as text, and expect it to be coerced to the type that the query needs.
  const isText = declared === undefined || declared.category === 'S' || declared.name === 'unknown';
  const type = declared ?? inferred ?? guess;
  if (!inferred) return { type, textType: type, castTo: type.sql };
  const textType = isText ? inferred : declared;
  if (expected.typeId === Id.VARCHAR && isText) return { type, textType, engineType: expected };
  if (PARSED_HERE.includes(inferred.name) && (isText || canTake(inferred, declared))) return { type, textType, engineType: expected };
  if (!isText) return { type, textType, castTo: declared.sql };
  return { type, textType, castTo: inferred.name === 'text' ? 'varchar' : String(expected) };
}

const canTake = (inferred: PostgresType, given: PostgresType): boolean =>
  inferred === given ||
  (WIDENING_ORDER.includes(given.name) && WIDENING_ORDER.indexOf(given.name) <= WIDENING_ORDER.indexOf(inferred.name));

/** Types to try for undeclared parameters, the most likely first. */
export const GUESSES: readonly PostgresType[] = ['text', 'int8', '_int8', '_text', 'timestamp'].map(postgresType);

/** Decodes a parameter as the client sent it. */
export function parameterValue(bytes: Buffer | null, { type, textType, engineType, castTo }: Parameter, binary: boolean): DuckDBValue {
  if (bytes === null) return null;
  const text = parameterText(bytes, binary ? type : textType, binary);
  if (castTo !== undefined) refuseRounding(text, castTo);
  return engineType ? engineValue(text, engineType) : text;
}

/** Fails where the engine would round a number, or an array's items, to the type's scale. */
function refuseRounding(text: string, castTo: string): void {
  const [isExact, decimals = '0'] = /^(?:decimal\(\d+, ?(\d+)\)|\w*int|integer)(?:\[\])?$/i.exec(castTo) ?? [];
  if (!isExact) return;
  for (const number of text.match(/[\d.]+(?:e[-+]?\d+)?/gi) ?? []) {
    const { value = 0n, scale = 0 } = toDecimal(number) ?? {};
    if (scale > Number(decimals) && value % 10n ** BigInt(scale - Number(decimals)) !== 0n)
      throw new PostgresError(
        'outOfRange',
        `a numeric parameter has more than ${decimals} decimals; send it as text, with a cast to its type`,
      );
  }
}

function engineValue(text: string, type: DuckDBType): DuckDBValue {
  const { name } = postgresTypeOf(type);
  const trimmed = text.trim();
  const invalid = (): PostgresError => new PostgresError('invalidText', `invalid input syntax for type ${name}: "${text.slice(0, 100)}"`);
  if (type.typeId === Id.VARCHAR) return text;
  if (name === 'bool') {
    if (/^(t|true|y|yes|on|1)$/i.test(trimmed)) return true;
    if (/^(f|false|n|no|off|0)$/i.test(trimmed)) return false;
    throw invalid();
  }
  if (name === 'float4' || name === 'float8') {
    const special = /^([-+]?)(inf|infinity)$/i.exec(trimmed);
    const number = special ? Number(`${special[1]}Infinity`) : Number(trimmed);
    if (trimmed === '' || (Number.isNaN(number) && !/^nan$/i.test(trimmed))) throw invalid();
    if (!special && Math.abs(number) === Number.POSITIVE_INFINITY)
      throw new PostgresError('outOfRange', `"${text.slice(0, 100)}" is out of range for type ${name}`);
    return number;
  }
  if (type.typeId === Id.DECIMAL) {
    const decimal = toDecimal(trimmed);
    if (!decimal) throw invalid();
    return decimal;
  }
  if (!/^[-+]?\d+$/.test(trimmed)) throw invalid();
  return integer(BigInt(trimmed), type);
}

const BITS: Partial<Record<Id, readonly [bits: number, signed: boolean]>> = {
  [Id.TINYINT]: [8, true],
  [Id.UTINYINT]: [8, false],
  [Id.SMALLINT]: [16, true],
  [Id.USMALLINT]: [16, false],
  [Id.INTEGER]: [32, true],
  [Id.UINTEGER]: [32, false],
  [Id.BIGINT]: [64, true],
  [Id.UBIGINT]: [64, false],
  [Id.HUGEINT]: [128, true],
  [Id.UHUGEINT]: [128, false],
};

function integer(value: bigint, type: DuckDBType): DuckDBValue {
  const [bits, signed] = BITS[type.typeId] ?? [128, true];
  const fits = signed ? BigInt.asIntN(bits, value) === value : BigInt.asUintN(bits, value) === value;
  if (!fits) throw new PostgresError('outOfRange', `value "${value}" is out of range for type ${postgresTypeOf(type).name}`);
  return bits > 32 ? value : Number(value);
}

const DIGITS_MAX = 38;

/** Parses a decimal with all its digits, whatever the column's scale, so that 1.234 does not equal 1.23. */
export function toDecimal(text: string): DuckDBDecimalValue | undefined {
  const [, sign, whole = '', decimals = '', power = '0'] = /^([-+]?)(\d*)\.?(\d*)(?:e([-+]?\d{1,3}))?$/i.exec(text) ?? [];
  if (whole + decimals === '') return undefined;
  const scale = Math.max(0, decimals.length - Number(power));
  const digits = (whole + decimals)
    .padEnd(whole.length + decimals.length + Math.max(0, Number(power) - decimals.length), '0')
    .replace(/^0+(?=\d)/, '');
  const width = Math.max(digits.length, scale, 1);
  if (width > DIGITS_MAX) throw new PostgresError('outOfRange', `a numeric has more than ${DIGITS_MAX} digits`);
  return new DuckDBDecimalValue(BigInt(`${sign === '-' ? '-' : ''}${digits}`), width, scale);
}
