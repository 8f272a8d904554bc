/**
 * Classifies the values of text files. A column gets a type only if every value round-trips exactly: `1.10` is not a DOUBLE, which DuckDB would print
 * as `1.1`, and `8:30` is not a TIME.
 *
 * A *kind* is a type that a value fits. A value's kinds are a bit set, and a column's kinds are the intersection over its values.
 */

/** An integer that fits in 64 bits. */
export const INTEGER = 1;
/** A fixed-point number, such as a price. Integers count too: 5 and 5.0 are the same number. */
export const DECIMAL = 2;
/** A number formatted as DuckDB prints a DOUBLE: 1.5, 1e-05. Integers count too. */
export const DOUBLE = 4;
export const BOOLEAN = 8;
export const DATE = 16;
export const TIMESTAMP = 32;
export const TIME = 64;

/** The `AS_` kinds parse as the type but don't round-trip. Such values stay text, unless a query calculates with them. */
export const AS_INTEGER = 128;
export const AS_NUMBER = 256;
export const AS_BOOLEAN = 512;
export const AS_TIMESTAMP = 1024;
export const AS_ZONED_TIMESTAMP = 2048;
export const AS_TIME = 4096;

export const ANY_KIND = 8191;

/** In a value's kinds, bits 16 to 21 hold a number's decimal places, and bits 22 to 27 its digits before the decimal point. */
const DECIMALS_SHIFT = 16;
const DIGITS_SHIFT = 22;
export const decimalsOf = (kinds: number): number => (kinds >>> DECIMALS_SHIFT) & 63;
export const digitsOf = (kinds: number): number => (kinds >>> DIGITS_SHIFT) & 63;
/** The fraction is all zeros, as in 5.00, so the value equals the integer. */
export const ZERO_FRACTION = 1 << 28;

/** Precision of DuckDB's fast, 64-bit decimals. */
export const DECIMAL_DIGITS_MAX = 18;
/** Any number with this many digits round-trips through a DOUBLE. */
const DOUBLE_DIGITS_MAX = 15;
/** A longer value is text. */
const LENGTH_MAX = 48;

const MINUS = 0x2d;
const PLUS = 0x2b;
const POINT = 0x2e;
const ZERO = 0x30;
const NINE = 0x39;
const isDigit = (byte: number): boolean => byte >= ZERO && byte <= NINE;

/** Bytes that can start a non-text value: digits, signs, a dot, and the first letters of true, false, NaN and so on. */
const IS_VALUE_START = new Uint8Array(256);
for (const character of ' 0123456789+-.tfTFyYnNiI') IS_VALUE_START[character.charCodeAt(0)] = 1;

/** The kinds of a non-empty value; 0 for plain text. */
export function kindsOf(bytes: Uint8Array, start: number, end: number): number {
  const first = bytes[start]!;
  if (IS_VALUE_START[first] === 0 || end - start > LENGTH_MAX) return 0;
  let at = first === MINUS ? start + 1 : start;
  const digitsStart = at;
  let anyDigit = 0;
  for (; at < end && isDigit(bytes[at]!); at++) anyDigit |= bytes[at]! - ZERO;
  const digits = at - digitsStart;
  if (digits === 0 || (digits > 1 && bytes[digitsStart] === ZERO)) return unusualKinds(bytes, start, end);
  if (at === end) {
    if (anyDigit === 0 && first === MINUS) return AS_INTEGER | AS_NUMBER; // -0
    if (digits < 19 || (digits === 19 && fitsIn64Bits(bytes, digitsStart, end)))
      return (
        INTEGER |
        (digits <= DECIMAL_DIGITS_MAX ? DECIMAL : 0) |
        (digits <= DOUBLE_DIGITS_MAX ? DOUBLE : 0) |
        AS_INTEGER |
        AS_NUMBER |
        (digits << DIGITS_SHIFT)
      );
    return AS_NUMBER | (digits <= 38 ? AS_INTEGER : 0);
  }
  if (bytes[at] !== POINT) return plainDateKinds(bytes, start, end) ?? unusualKinds(bytes, start, end);
  const decimalsStart = ++at;
  for (; at < end && isDigit(bytes[at]!); at++) anyDigit |= bytes[at]! - ZERO;
  const decimals = at - decimalsStart;
  const isWhole = decimals > 0 && isZero(bytes, decimalsStart, at);
  if (at < end || decimals === 0) return unusualKinds(bytes, start, end);
  if (anyDigit === 0 && first === MINUS) return AS_NUMBER; // -0.0
  let kinds = AS_NUMBER;
  if (digits + decimals <= DECIMAL_DIGITS_MAX) kinds |= DECIMAL | (decimals << DECIMALS_SHIFT) | (digits << DIGITS_SHIFT);
  if (isWhole) return kinds | ZERO_FRACTION | (digits <= DOUBLE_DIGITS_MAX ? DOUBLE : 0);
  const isShortest = bytes[end - 1] !== ZERO;
  // DuckDB prints a small number with an exponent: 1e-05.
  const isSmall = digits === 1 && bytes[digitsStart] === ZERO && decimals > 4;
  if (isShortest && (digits + decimals > DOUBLE_DIGITS_MAX || isSmall)) return kinds | doubleKind(textOf(bytes, start, end));
  return isShortest ? kinds | DOUBLE : kinds;
}

export function kindsOfString(text: string): number {
  const bytes = Buffer.from(text.slice(0, LENGTH_MAX + 1));
  return bytes.length === 0 ? 0 : kindsOf(bytes, 0, bytes.length);
}

/** For a value in a column that is already text: whether it is an integer, and whether it is written as 5 or as 5.0. */
export function integerKinds(bytes: Uint8Array, start: number, end: number): number {
  const first = bytes[start] === MINUS ? start + 1 : start;
  let at = first;
  while (at < end && isDigit(bytes[at]!)) at++;
  if (at === first || (at > first + 1 && bytes[first] === ZERO)) return 0;
  if (at === end) return AS_INTEGER;
  return bytes[at] === POINT && at + 1 < end && isZero(bytes, at + 1, end) ? ZERO_FRACTION : 0;
}

function isZero(bytes: Uint8Array, start: number, end: number): boolean {
  for (let at = start; at < end; at++) if (bytes[at] !== ZERO) return false;
  return true;
}

/** Fast path for dates such as 2024-12-31, the most common values with a dash after digits. Regular expressions are much slower. */
function plainDateKinds(bytes: Uint8Array, start: number, end: number): number | undefined {
  if (end - start !== 10 || bytes[start + 4] !== MINUS || bytes[start + 7] !== MINUS) return undefined;
  const number = (at: number, digits: number): number => {
    let value = 0;
    for (let i = at; i < at + digits; i++) value = isDigit(bytes[i]!) ? 10 * value + bytes[i]! - ZERO : Number.NaN;
    return value;
  };
  if (!isDay(number(start, 4), number(start + 5, 2), number(start + 8, 2))) return undefined;
  return DATE | AS_TIMESTAMP | AS_ZONED_TIMESTAMP;
}

/** Compares the digits with the largest 64-bit integer. The one extra negative value is not worth handling. */
function fitsIn64Bits(bytes: Uint8Array, start: number, end: number): boolean {
  return textOf(bytes, start, end) <= '9223372036854775807';
}

const textOf = (bytes: Uint8Array, start: number, end: number): string => {
  let text = '';
  for (let at = start; at < end; at++) text += String.fromCharCode(bytes[at]!);
  return text;
};

const doubleKind = (text: string): number => (formatDouble(Number(text)) === text ? DOUBLE : 0);

/** Formats a DOUBLE as DuckDB does: the shortest text that parses back to the same number. */
export function formatDouble(value: number): string {
  const [digits, exponentText] = value.toExponential().split('e') as [string, string];
  const exponent = Number(exponentText);
  if (exponent < -4 || exponent >= 16) return `${digits}e${exponent < 0 ? '-' : '+'}${String(Math.abs(exponent)).padStart(2, '0')}`;
  const plain = exponent < 0 ? value.toFixed(digits.replace(/\D/g, '').length - 1 - exponent) : value.toLocaleString('en', PLAIN);
  return plain.includes('.') ? plain : `${plain}.0`;
}
const PLAIN = { useGrouping: false, maximumFractionDigits: 20, maximumSignificantDigits: 17 } as const;

const DATE_TEXT = /^(\d{4})-(\d\d)-(\d\d)$/;
const TIME_TEXT = /^([01]\d|2[0-3]):[0-5]\d:[0-5]\d(\.\d{0,5}[1-9])?$/;
const LOOSE_TIME = /^([01]?\d|2[0-3]):[0-5]\d(:[0-5]\d(\.\d{1,6})?)?$/;
const LOOSE_TIMESTAMP =
  /^(\d{4})[-/](\d{1,2})[-/](\d{1,2})([ T]([01]?\d|2[0-3]):[0-5]\d(:[0-5]\d(\.\d{1,9})?)?)?( ?(Z|[+-]\d\d(:?\d\d)?))?$/;
const LOOSE_NUMBER = /^[+-]?(?!0\d)(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?$|^[+-]?(nan|inf|infinity)$/i;
const LOOSE_BOOLEAN = /^(true|false|t|f|yes|no|y|n)$/i;

/** The slow path, for values that are not plain numbers. */
function unusualKinds(bytes: Uint8Array, start: number, end: number): number {
  const written = textOf(bytes, start, end);
  const text = written.trim();
  const allowedKinds = written === text ? -1 : AS_KINDS;
  return allowedKinds & kindsOfText(text);
}

/** The only kinds allowed for values with surrounding spaces, as in fixed-width columns. */
const AS_KINDS = AS_INTEGER | AS_NUMBER | AS_BOOLEAN | AS_TIMESTAMP | AS_ZONED_TIMESTAMP | AS_TIME;

function kindsOfText(text: string): number {
  if (!isDigit(text.charCodeAt(0)) && text.charCodeAt(0) !== MINUS && text.charCodeAt(0) !== PLUS && text.charCodeAt(0) !== POINT) {
    if (text === 'true' || text === 'false') return BOOLEAN | AS_BOOLEAN;
    if (LOOSE_BOOLEAN.test(text)) return AS_BOOLEAN;
  }
  if (LOOSE_NUMBER.test(text)) return AS_NUMBER | (/^[+-]?\d{1,38}$/.test(text) ? AS_INTEGER : 0) | doubleKind(text);
  if (LOOSE_TIME.test(text)) return AS_TIME | (TIME_TEXT.test(text) ? TIME : 0);
  const timestamp = LOOSE_TIMESTAMP.exec(text);
  if (!timestamp || !isDay(Number(timestamp[1]), Number(timestamp[2]), Number(timestamp[3]))) return 0;
  if (timestamp[8]) return AS_ZONED_TIMESTAMP;
  if (DATE_TEXT.test(text)) return DATE | AS_TIMESTAMP | AS_ZONED_TIMESTAMP;
  const isExact = DATE_TEXT.test(text.slice(0, 10)) && text[10] === ' ' && TIME_TEXT.test(text.slice(11));
  return AS_TIMESTAMP | AS_ZONED_TIMESTAMP | (isExact ? TIMESTAMP : 0);
}

function isDay(year: number, month: number, day: number): boolean {
  const leap = (year % 4 === 0 && year % 100 !== 0) || year % 400 === 0;
  return month >= 1 && month <= 12 && day >= 1 && day <= [31, leap ? 29 : 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31][month - 1]!;
}
