import { DateSpellings } from './date-spellings.ts';
import { NumberSpellings } from './number-spellings.ts';
import {
  ANY_KIND,
  AS_BOOLEAN,
  AS_INTEGER,
  AS_NUMBER,
  AS_TIME,
  AS_TIMESTAMP,
  AS_ZONED_TIMESTAMP,
  BOOLEAN,
  DATE,
  DECIMAL,
  DECIMAL_DIGITS_MAX,
  DOUBLE,
  decimalsOf,
  digitsOf,
  INTEGER,
  TIME,
  TIMESTAMP,
  ZERO_FRACTION,
} from './value-kinds.ts';

export interface ColumnType {
  type: string;
  /** An alternative type, for queries that calculate with the column. Set if the column is text only to preserve its formatting (1.10). */
  also?: string;
}

const ROUND_TRIP_TYPES: readonly [kind: number, type: string][] = [
  [INTEGER, 'BIGINT'],
  [DECIMAL, 'DECIMAL'],
  [DOUBLE, 'DOUBLE'],
  [BOOLEAN, 'BOOLEAN'],
  [DATE, 'DATE'],
  [TIMESTAMP, 'TIMESTAMP'],
  [TIME, 'TIME'],
];
const ALTERNATIVE_TYPES: readonly [kind: number, type: string][] = [
  [AS_INTEGER, 'HUGEINT'],
  [AS_NUMBER, 'DOUBLE'],
  [AS_BOOLEAN, 'BOOLEAN'],
  [AS_TIMESTAMP, 'TIMESTAMP'],
  [AS_ZONED_TIMESTAMP, 'TIMESTAMP WITH TIME ZONE'],
  [AS_TIME, 'TIME'],
];

/** The alternative type for a column that has both fractional numbers and ids of up to 29 digits. */
const LONG_NUMBERS = 'DECIMAL(38,9)';

/**
 * Infers a column's type from its sampled values. A *kind* is a type that a value fits, as one bit (value-kinds.ts); the column keeps the bits that
 * all its values share. Plain kinds such as INTEGER round-trip exactly, while `AS_` kinds merely parse: `+5` is only AS_INTEGER.
 */
export class ColumnKinds {
  values = 0;
  /** How many of the values are a sheet's value cells (cell-types.ts). */
  valueCells = 0;
  /** For a text column: a value that fits no other type, and its location. */
  example: string | undefined;
  /** For a text column: the type that the values before `example` fit. */
  before: 'DOUBLE' | 'TIMESTAMP' | undefined;
  /** The locale formats, such as `1.234,50`, that all values fit. Filled only for CSV and a sheet's text. */
  readonly spellings = new NumberSpellings();
  readonly dates = new DateSpellings();
  #kinds = ANY_KIND;
  #valueCellKinds = ANY_KIND;
  /** Decimal places of the fractional numbers. */
  #decimals = 0;
  /** Most decimal places of an integer written like 5.00. */
  #zeros = 0;
  /** Most digits before the decimal point. */
  #digits = 0;
  /** An integer is too long for a DOUBLE to hold exactly. */
  #isLong = false;
  /** Whether integers written as 5, and as 5.0, have been seen. */
  #hasPlain = false;
  #hasZeros = false;

  /** Adds a value. `kinds` is its result of `kindsOf`: its kind bits, packed with its counts of digits and decimal places. */
  add(kinds: number): void {
    const kindsBefore = this.values++ === 0 ? 0 : this.#kinds;
    this.#kinds &= kinds;
    if (this.#kinds === 0 && kindsBefore !== 0)
      this.before = (kindsBefore & AS_NUMBER) !== 0 ? 'DOUBLE' : (kindsBefore & AS_TIMESTAMP) !== 0 ? 'TIMESTAMP' : undefined;
    if ((kinds & ZERO_FRACTION) !== 0) this.#hasZeros = true;
    else if ((kinds & AS_INTEGER) !== 0) this.#hasPlain = true;
    if ((kinds & (AS_INTEGER | DOUBLE)) === AS_INTEGER) this.#isLong = true;
    if ((this.#kinds & DECIMAL) !== 0)
      this.#noteDigits(
        (kinds & ZERO_FRACTION) === 0 ? decimalsOf(kinds) : 0,
        (kinds & ZERO_FRACTION) === 0 ? 0 : decimalsOf(kinds),
        digitsOf(kinds),
      );
  }

  /** Adds a value cell, with its `valueCellKinds`. It says nothing about the spelling of the column's text. */
  addValueCell(kinds: number): void {
    this.valueCells++;
    this.#valueCellKinds &= kinds;
    this.dates.addTyped((kinds & AS_TIMESTAMP) !== 0);
    this.add(kinds);
  }

  /** Set if the column has value cells, and all are numbers, or all are dates. */
  get valueCellType(): 'DOUBLE' | 'TIMESTAMP' | undefined {
    if (this.valueCells === 0) return undefined;
    if ((this.#valueCellKinds & DOUBLE) !== 0) return 'DOUBLE';
    return (this.#valueCellKinds & TIMESTAMP) !== 0 ? 'TIMESTAMP' : undefined;
  }

  /** Whether some date cells have a time of day. */
  get hasTimestampCells(): boolean {
    return this.valueCellType === 'TIMESTAMP' && (this.#valueCellKinds & DATE) === 0;
  }

  /** Merges the observations of the same column in another file. */
  merge(other: ColumnKinds): void {
    this.values += other.values;
    this.valueCells += other.valueCells;
    this.#valueCellKinds &= other.#valueCellKinds;
    this.spellings.merge(other.spellings);
    this.dates.merge(other.dates);
    if (this.example === undefined) [this.example, this.before] = [other.example, other.before];
    this.#isLong ||= other.#isLong;
    this.#hasPlain ||= other.#hasPlain;
    this.#hasZeros ||= other.#hasZeros;
    this.#kinds &= other.#kinds;
    if ((this.#kinds & DECIMAL) !== 0 && other.values > 0) this.#noteDigits(other.#decimals, other.#zeros, other.#digits);
  }

  /** Records a number's digit counts. Fractions of different lengths, such as 1.5 and 1.25, rule out DECIMAL, which would pad them. */
  #noteDigits(decimals: number, zeros: number, digits: number): void {
    if (zeros > this.#zeros) this.#zeros = zeros;
    if (decimals > 0 && this.#decimals > 0 && decimals !== this.#decimals) this.#kinds &= ~DECIMAL;
    if (decimals > 0) this.#decimals = decimals;
    if (digits > this.#digits) this.#digits = digits;
  }

  /** Whether the column is text, which no further value can change. */
  get isText(): boolean {
    return this.#kinds === 0;
  }

  /** Whether the same integer may appear in two formats, such as 5 and 5.0. */
  get isMixed(): boolean {
    return this.#hasPlain && this.#hasZeros;
  }

  get type(): ColumnType {
    // A column without values gets a numeric alternative type, so that a query that sums it works on a day without data.
    if (this.values === 0) return { type: 'VARCHAR', also: 'DOUBLE' };
    const decimals = this.#decimals || this.#zeros;
    const fits = this.#digits + decimals <= DECIMAL_DIGITS_MAX;
    const exact = ROUND_TRIP_TYPES.find(([kind]) => (this.#kinds & kind) !== 0 && (kind !== DECIMAL || fits));
    if (exact) return { type: exact[0] === DECIMAL ? `DECIMAL(${DECIMAL_DIGITS_MAX},${decimals})` : exact[1] };
    const alternative = ALTERNATIVE_TYPES.find(([kind]) => (this.#kinds & kind) !== 0);
    if (!alternative) return { type: 'VARCHAR' };
    return { type: 'VARCHAR', also: alternative[0] === AS_NUMBER && this.#isLong ? LONG_NUMBERS : alternative[1] };
  }
}

/**
 * Returns a check that a value fits its column's type, which may come from samples; undefined for types that inference never produces, which DuckDB
 * checks. With `isAlternative`, `type` is the column's alternative type (`also`), so values only have to parse, not round-trip.
 */
export function typeCheckOf(type: string, isAlternative: boolean): ((kinds: number) => boolean) | undefined {
  const kind = (isAlternative ? ALTERNATIVE_TYPES : ROUND_TRIP_TYPES).find(([, name]) => name === type)?.[0];
  if (kind !== undefined) return (kinds) => (kinds & kind) !== 0;
  const decimals = /^DECIMAL\(18,(\d+)\)$/.exec(type)?.[1];
  if (decimals === undefined) return undefined;
  const wanted = Number(decimals);
  return (kinds) =>
    (kinds & DECIMAL) !== 0 &&
    ((kinds & ZERO_FRACTION) !== 0 || decimalsOf(kinds) === 0 || decimalsOf(kinds) === wanted) &&
    digitsOf(kinds) + wanted <= DECIMAL_DIGITS_MAX;
}
