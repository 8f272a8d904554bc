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
  WHOLE,
} from './value-kinds.ts';

export interface ColumnType {
  /** In DuckDB. */
  type: string;
  /** Of a column that is text only because its values would come back in another spelling: the type for queries that calculate with it. */
  also?: string;
}

const EXACT: readonly [kind: number, type: string][] = [
  [INTEGER, 'BIGINT'],
  [DECIMAL, 'DECIMAL'],
  [DOUBLE, 'DOUBLE'],
  [BOOLEAN, 'BOOLEAN'],
  [DATE, 'DATE'],
  [TIMESTAMP, 'TIMESTAMP'],
  [TIME, 'TIME'],
];
const LOOSE: readonly [kind: number, type: string][] = [
  [AS_INTEGER, 'HUGEINT'],
  [AS_NUMBER, 'DOUBLE'],
  [AS_BOOLEAN, 'BOOLEAN'],
  [AS_TIMESTAMP, 'TIMESTAMP'],
  [AS_ZONED_TIMESTAMP, 'TIMESTAMP WITH TIME ZONE'],
  [AS_TIME, 'TIME'],
];

/** Ids of up to 29 digits beside numbers with decimals. */
const LONG_NUMBERS = 'DECIMAL(38,9)';

/** What the values of a column can be, of those that were looked at. */
export class ColumnKinds {
  /** How many are not empty. */
  values = 0;
  /** Of a column of text: a value that is nothing else, and where it is. */
  example: string | undefined;
  /** What the values before the example are. */
  before: 'DOUBLE' | 'TIMESTAMP' | undefined;
  /** Only CSV adds its values. */
  readonly spellings = new NumberSpellings();
  #kinds = ANY_KIND;
  /** How many decimals numbers have that are not whole. */
  #decimals = 0;
  /** The most decimals of whole numbers, such as 5.00. */
  #zeros = 0;
  /** The most digits before the point. */
  #digits = 0;
  /** A DOUBLE would change one of the whole numbers. */
  #isLong = false;
  /** Some whole numbers are written as 5, and some as 5.0. */
  #hasPlain = false;
  #hasZeros = false;

  /** @param kinds of the next value, see `kindsOf` */
  add(kinds: number): void {
    const before = this.values++ === 0 ? 0 : this.#kinds;
    this.#kinds &= kinds;
    if (this.#kinds === 0 && before !== 0)
      this.before = (before & AS_NUMBER) !== 0 ? 'DOUBLE' : (before & AS_TIMESTAMP) !== 0 ? 'TIMESTAMP' : undefined;
    if ((kinds & WHOLE) !== 0) this.#hasZeros = true;
    else if ((kinds & AS_INTEGER) !== 0) this.#hasPlain = true;
    if ((kinds & (AS_INTEGER | DOUBLE)) === AS_INTEGER) this.#isLong = true;
    if ((this.#kinds & DECIMAL) !== 0)
      this.#number((kinds & WHOLE) === 0 ? decimalsOf(kinds) : 0, (kinds & WHOLE) === 0 ? 0 : decimalsOf(kinds), digitsOf(kinds));
  }

  /** Adds what is known of the same column in another file. */
  merge(other: ColumnKinds): void {
    this.values += other.values;
    this.spellings.merge(other.spellings);
    if (this.example === undefined) [this.example, this.before] = [other.example, other.before];
    this.#isLong ||= other.#isLong;
    this.#hasPlain ||= other.#hasPlain;
    this.#hasZeros ||= other.#hasZeros;
    this.#kinds &= other.#kinds;
    if ((this.#kinds & DECIMAL) !== 0 && other.values > 0) this.#number(other.#decimals, other.#zeros, other.#digits);
  }

  #number(decimals: number, zeros: number, digits: number): void {
    if (zeros > this.#zeros) this.#zeros = zeros;
    if (decimals > 0 && this.#decimals > 0 && decimals !== this.#decimals) this.#kinds &= ~DECIMAL;
    if (decimals > 0) this.#decimals = decimals;
    if (digits > this.#digits) this.#digits = digits;
  }

  /** No value can change that. */
  get isText(): boolean {
    return this.#kinds === 0;
  }

  /** The same whole number can be there in two spellings. */
  get isMixed(): boolean {
    return this.#hasPlain && this.#hasZeros;
  }

  get type(): ColumnType {
    // A day without data has no numbers, and a query that adds them up still works.
    if (this.values === 0) return { type: 'VARCHAR', also: 'DOUBLE' };
    const decimals = this.#decimals || this.#zeros;
    const fits = this.#digits + decimals <= DECIMAL_DIGITS_MAX;
    const exact = EXACT.find(([kind]) => (this.#kinds & kind) !== 0 && (kind !== DECIMAL || fits));
    if (exact) return { type: exact[0] === DECIMAL ? `DECIMAL(${DECIMAL_DIGITS_MAX},${decimals})` : exact[1] };
    const loose = LOOSE.find(([kind]) => (this.#kinds & kind) !== 0);
    if (!loose) return { type: 'VARCHAR' };
    return { type: 'VARCHAR', also: loose[0] === AS_NUMBER && this.#isLong ? LONG_NUMBERS : loose[1] };
  }
}

/**
 * Whether a value can have the type of its column. The type may come from samples, so each value is asked when the table is read. Other types were set by
 * hand, and DuckDB decides about them.
 */
export function holdsOf(type: string, also: boolean): ((kinds: number) => boolean) | undefined {
  const kind = (also ? LOOSE : EXACT).find(([, name]) => name === type)?.[0];
  if (kind !== undefined) return (kinds) => (kinds & kind) !== 0;
  const decimals = /^DECIMAL\(18,(\d+)\)$/.exec(type)?.[1];
  if (decimals === undefined) return undefined;
  const wanted = Number(decimals);
  return (kinds) =>
    (kinds & DECIMAL) !== 0 &&
    ((kinds & WHOLE) !== 0 || decimalsOf(kinds) === 0 || decimalsOf(kinds) === wanted) &&
    digitsOf(kinds) + wanted <= DECIMAL_DIGITS_MAX;
}
