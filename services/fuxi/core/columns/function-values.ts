/**
 * Converts the values that SQL and user-defined functions exchange as JSON. Values that JSON or JavaScript would alter are sent as strings: 64-bit
 * integers, decimals, dates and `NaN`. Results come from untrusted programs, so each is validated.
 */
import { DAY_MS } from '../../../base/units.ts';

/** The type of a value as a user's program sees it. */
export type ValueKind = 'text' | 'boolean' | 'integer' | 'bigint' | 'double' | 'decimal' | 'date' | 'timestamp';

const KINDS: readonly (readonly [RegExp, ValueKind])[] = [
  [/^VARCHAR$/, 'text'],
  [/^BOOLEAN$/, 'boolean'],
  [/^(SMALLINT|INTEGER)$/, 'integer'],
  [/^BIGINT$/, 'bigint'],
  [/^DOUBLE$/, 'double'],
  [/^DECIMAL\(/, 'decimal'],
  [/^DATE$/, 'date'],
  [/^TIMESTAMP$/, 'timestamp'],
];

/** Maps a DuckDB type name to its kind, or to undefined if functions don't support the type. */
export const valueKind = (type: string): ValueKind | undefined => KINDS.find(([pattern]) => pattern.test(type))?.[1];

const LONE_SURROGATE = /\p{Surrogate}/u;

/** Rejects strings with a lone surrogate, which DuckDB would silently replace. */
export const readText = (value: unknown): string | undefined =>
  typeof value === 'string' && !LONE_SURROGATE.test(value) ? value : undefined;

/** Parses a decimal string. Returns undefined unless it fits a signed integer of `bits` bits. */
export function readInteger(value: unknown, bits: number): bigint | undefined {
  if (typeof value !== 'string' || !/^-?\d+$/.test(value)) return undefined;
  const number = BigInt(value);
  return BigInt.asIntN(bits, number) === number ? number : undefined;
}

export function readDouble(value: unknown): number | undefined {
  if (typeof value === 'number') return value;
  return typeof value === 'string' && /^(NaN|-?Infinity|-0)$/.test(value) ? Number(value) : undefined;
}

export const writeDouble = (value: number): number | string =>
  Number.isFinite(value) && !Object.is(value, -0) ? value : Object.is(value, -0) ? '-0' : String(value);

/** Parses a decimal into its unscaled integer. Returns undefined if it exceeds the type's precision or scale. */
export function readDecimal(value: unknown, width: number, scale: number): bigint | undefined {
  const [, sign, whole, fraction = ''] = (typeof value === 'string' && /^(-?)(\d+)(?:\.(\d*?)0*)?$/.exec(value)) || [];
  if (whole === undefined || fraction.length > scale) return undefined;
  const digits = BigInt(whole + fraction.padEnd(scale, '0'));
  if (digits >= 10n ** BigInt(width)) return undefined;
  return sign ? -digits : digits;
}

/** @returns the days since 1970 */
export function readDate(value: unknown): number | undefined {
  if (typeof value !== 'string' || !/^\d{4}-\d\d-\d\d$/.test(value)) return undefined;
  const ms = Date.parse(`${value}T00:00Z`);
  // `Date.parse` rolls 30 February over into March, so check the round trip.
  return !Number.isNaN(ms) && new Date(ms).toISOString().startsWith(value) ? ms / DAY_MS : undefined;
}

/** @returns the microseconds since 1970 */
export function readTimestamp(value: unknown): bigint | undefined {
  const [, date, time, fraction = ''] =
    (typeof value === 'string' && /^([\d-]{10})[ T]((?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d)(?:\.(\d{1,6}))?Z?$/.exec(value)) || [];
  const days = readDate(date);
  if (days === undefined) return undefined;
  return BigInt(days * DAY_MS + Date.parse(`1970-01-01T${time}Z`)) * 1_000n + BigInt(fraction.padEnd(6, '0'));
}
