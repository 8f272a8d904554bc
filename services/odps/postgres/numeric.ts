import type { ByteReader } from './byte-reader.ts';
import type { ByteWriter } from './byte-writer.ts';
import { PostgresError } from './postgres-error.ts';

/**
 * The binary format of Postgres' `numeric`: base-10,000 digits, the weight (`power`) of the first digit, a sign, and the display scale. `-12345.6`
 * has the digits 1, 2345 and 6000, the weight 1, the sign `NEGATIVE` and the scale 1.
 */
const NEGATIVE = 0x4000;
const SPECIAL: Readonly<Record<string, number>> = { NaN: 0xc000, Infinity: 0xd000, '-Infinity': 0xf000 };
const DIGIT_WIDTH = 4;
/** Limit on the weight and the number of digits, above any number of DuckDB. Without it, a ten-byte message could expand to 130,000 characters. */
const POWER_MAX = 100;

/** `text` is a plain decimal number, NaN, Infinity or -Infinity. */
export function writeNumeric(to: ByteWriter, text: string): void {
  const special = SPECIAL[text];
  if (special !== undefined) return writeFields(to, [], 0, special, 0);
  const isNegative = text.startsWith('-');
  const point = text.includes('.') ? text.indexOf('.') : text.length;
  const decimals = Math.max(0, text.length - point - 1);
  const digits: number[] = [];
  let power = Math.ceil((point - (isNegative ? 1 : 0)) / DIGIT_WIDTH) - 1;
  // The first base-10,000 digit may have fewer than four characters, and so may the last one after the decimal point.
  for (let at = point - (power + 1) * DIGIT_WIDTH; at < point; at += DIGIT_WIDTH)
    digits.push(digitOf(text, Math.max(at, isNegative ? 1 : 0), at + DIGIT_WIDTH));
  for (let at = point + 1; at < text.length; at += DIGIT_WIDTH) digits.push(digitOf(text, at, at + DIGIT_WIDTH));
  while (digits.at(-1) === 0) digits.pop();
  const first = digits.findIndex((digit) => digit !== 0);
  if (first > 0) digits.splice(0, first);
  power = digits.length === 0 ? 0 : power - first;
  writeFields(to, digits, power, isNegative && digits.length > 0 ? NEGATIVE : 0, decimals);
}

/** Parses one base-10,000 digit. Characters past the end of the text count as zeros. */
function digitOf(text: string, from: number, to: number): number {
  let digit = 0;
  for (let at = from; at < to; at++) digit = digit * 10 + (at < text.length ? text.charCodeAt(at) - 48 : 0);
  return digit;
}

function writeFields(to: ByteWriter, digits: readonly number[], power: number, sign: number, decimals: number): void {
  to.int16(digits.length);
  to.int16(power);
  to.int8(sign >> 8);
  to.int8(0);
  to.int16(decimals);
  for (const digit of digits) to.int16(digit);
}

export function readNumeric(from: ByteReader): string {
  const count = from.uint16();
  const power = from.int16();
  const sign = from.uint16();
  const decimals = from.uint16();
  const special = Object.keys(SPECIAL).find((name) => SPECIAL[name] === sign);
  if (special) return special;
  if (Math.abs(power) > POWER_MAX || count > POWER_MAX || decimals > POWER_MAX * DIGIT_WIDTH) {
    throw new PostgresError('outOfRange', 'a numeric parameter has more than 38 digits');
  }
  const digits = Array.from({ length: count }, () => from.uint16());
  const digitAt = (each: number): string => String(digits[power - each] ?? 0).padStart(DIGIT_WIDTH, '0');
  const range = (from: number, to: number): string => {
    let text = '';
    for (let each = from; each >= to; each--) text += digitAt(each);
    return text;
  };
  const whole = range(Math.max(power, 0), 0).replace(/^0+(?=\d)/, '');
  const fraction = range(-1, -Math.ceil(decimals / DIGIT_WIDTH)).slice(0, decimals);
  return `${sign === NEGATIVE ? '-' : ''}${whole}${fraction && `.${fraction}`}`;
}
