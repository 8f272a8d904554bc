/** DynamoDB's numbers: exact decimals of up to 38 digits, from 1e-130 to just below 1e126. They are kept as strings, never as doubles. */
import { invalid } from './errors.ts';

/** The number is 0.`digits` × 10^`exponent`. The digits neither begin nor end with 0, and zero has none. */
export interface Decimal {
  readonly isNegative: boolean;
  readonly digits: string;
  readonly exponent: number;
}

const DIGITS_MAX = 38;
export const [EXPONENT_MIN, EXPONENT_MAX] = [-129, 126];
const NUMBER = /^([+-]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d+))?$/;
const SMALL_INTEGER = /^-?[1-9]\d{0,14}$/;

export function toDecimal(text: string): Decimal {
  const match = NUMBER.exec(text);
  if (!match) throw invalid(`The parameter cannot be converted to a numeric value: ${text}`);
  const [, sign, whole = '', fraction = '', power = '0'] = match;
  const all = whole + fraction;
  const start = all.search(/[1-9]/);
  if (start < 0) return { isNegative: false, digits: '', exponent: 0 };
  let end = all.length;
  while (all[end - 1] === '0') end--;
  return { isNegative: sign === '-', digits: all.slice(start, end), exponent: whole.length - start + Number(power) };
}

/** The canonical plain notation of a number. Rejects a number that cannot be stored exactly. */
export function normalizeNumber(text: string): string {
  if (SMALL_INTEGER.test(text)) return text;
  const { isNegative, digits, exponent } = toDecimal(text);
  if (digits === '') return '0';
  if (digits.length > DIGITS_MAX) throw invalid(`Attempting to store more than ${DIGITS_MAX} significant digits in a Number`);
  if (exponent > EXPONENT_MAX) throw invalid('Number overflow. Attempting to store a number with magnitude larger than supported range');
  if (exponent < EXPONENT_MIN) throw invalid('Number underflow. Attempting to store a number with magnitude smaller than supported range');
  const sign = isNegative ? '-' : '';
  if (exponent <= 0) return `${sign}0.${'0'.repeat(-exponent)}${digits}`;
  if (exponent >= digits.length) return sign + digits.padEnd(exponent, '0');
  return `${sign}${digits.slice(0, exponent)}.${digits.slice(exponent)}`;
}

/** Both numbers as integer multiples of the same power of ten. */
function aligned(a: string, b: string): { x: bigint; y: bigint; power: number } {
  const [first, second] = [toDecimal(a), toDecimal(b)];
  const lastDigitPower = ({ digits, exponent }: Decimal): number => exponent - digits.length;
  const power = Math.min(lastDigitPower(first), lastDigitPower(second));
  const scaled = (each: Decimal): bigint =>
    BigInt(`${each.isNegative ? '-' : ''}0${each.digits}${'0'.repeat(lastDigitPower(each) - power)}`);
  return { x: scaled(first), y: scaled(second), power };
}

/** Rejects a result that would have to be rounded. */
export function addOrSubtract(a: string, operator: '+' | '-', b: string): string {
  const { x, y, power } = aligned(a, b);
  return normalizeNumber(`${operator === '+' ? x + y : x - y}e${power}`);
}

export function compareNumbers(a: string, b: string): number {
  // Rounding preserves order, so only numbers that round to the same double need an exact comparison.
  const rough = Number(a) - Number(b);
  if (rough !== 0 || a === b) return rough;
  const { x, y } = aligned(a, b);
  return Number(x - y);
}

/** Size as DynamoDB counts it: a byte per two digits on each side of the decimal point, one for the exponent, one for a minus sign. */
export function numberBytes(text: string): number {
  const { isNegative, digits, exponent } = toDecimal(text);
  const whole = Math.max(0, Math.min(exponent, digits.length));
  return Math.ceil(whole / 2) + Math.ceil((digits.length - whole) / 2) + 1 + Number(isNegative);
}
