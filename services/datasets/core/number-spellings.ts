/**
 * Detects whether all values of a column are numbers in one locale format (*spelling*), such as `1.234,50`. Every format starts as a candidate, and
 * each value rules some out. A value such as `1,234` leaves formats in which it means different numbers, which makes the column ambiguous.
 */
import type { NumberSpelling } from '../contract.ts';
import { DECIMAL, DECIMAL_DIGITS_MAX, decimalsOf, digitsOf, INTEGER } from './value-kinds.ts';

const SPACES = [' ', '\u00a0', '\u202f'];
/** If several formats give the same numbers, the first is used. */
const SPELLINGS: readonly NumberSpelling[] = [
  ...['.', ...SPACES].map((thousands) => ({ decimal: ',', thousands })),
  ...[',', "'", '’', ...SPACES].map((thousands) => ({ decimal: '.', thousands })),
];
const WIDE_DIGITS_MAX = 38;
const BYTES_MAX = 80;

/** A regular expression for numbers in a format. It rejects `007`. @param fraction the pattern after the decimal separator */
export function numberPattern({ decimal, thousands }: NumberSpelling, fraction = '[0-9]+'): string {
  const grouped = thousands === '' ? '' : `|[1-9][0-9]{0,2}(?:[${thousands}][0-9]{3})+`;
  return `[-+]?(0|[1-9][0-9]*${grouped})(?:[${decimal}](${fraction}))?`;
}

const PATTERNS = SPELLINGS.map((spelling) => new RegExp(`^ *${numberPattern(spelling)} *$`));

interface Candidate {
  index: number;
  /** The most digits before and after the decimal separator. */
  digits: number;
  decimals: number;
}

export interface SpelledNumbers {
  spelling: NumberSpelling;
  /** A DuckDB type that holds every value exactly. */
  type: string;
}

export class NumberSpellings {
  #candidates: Candidate[] = SPELLINGS.map((_, index) => ({ index, digits: 0, decimals: 0 }));
  /** The most digits of any plain integer so far. Plain integers fit every format. */
  #digits = 0;

  /** @param kinds the bit set of types that the value fits (`kindsOf`), which lets most plain numbers skip the regular expressions */
  add(kinds: number, bytes: Uint8Array, start: number, end: number): void {
    if (this.#candidates.length === 0) return;
    if ((kinds & INTEGER) !== 0) this.#digits = Math.max(this.#digits, digitsOf(kinds));
    else if ((kinds & DECIMAL) !== 0 && SPELLINGS[this.#candidates[0]!.index]!.decimal === '.')
      for (const each of this.#candidates) widen(each, digitsOf(kinds), decimalsOf(kinds));
    else if (end - start > BYTES_MAX) this.#candidates = [];
    else this.#addText(Buffer.from(bytes.subarray(start, end)).toString());
  }

  #addText(text: string): void {
    this.#candidates = this.#candidates.filter((each) => {
      const [, whole, fraction = ''] = PATTERNS[each.index]!.exec(text) ?? [];
      if (whole !== undefined) widen(each, whole.replace(/\D/g, '').length, fraction.length);
      return whole !== undefined;
    });
  }

  merge(other: NumberSpellings): void {
    this.#digits = Math.max(this.#digits, other.#digits);
    this.#candidates = this.#candidates.filter((each) => {
      const same = other.#candidates.find(({ index }) => index === each.index);
      if (same) widen(each, same.digits, same.decimals);
      return same !== undefined;
    });
  }

  /** Whether the values mean different numbers with a decimal point than with a decimal comma. */
  get isAmbiguous(): boolean {
    const separators = new Set(this.#candidates.map(({ index }) => SPELLINGS[index]!.decimal));
    return separators.size > 1 && this.hasFractions;
  }

  get hasFractions(): boolean {
    return this.#candidates.some(({ decimals }) => decimals > 0);
  }

  /** The format and type that fit all values. @param decimal the separator to assume for an ambiguous column, if other columns reveal it */
  numbers(decimal?: string): SpelledNumbers | undefined {
    const found = this.#candidates.find(({ index }) => !this.isAmbiguous || SPELLINGS[index]!.decimal === decimal);
    if (!found) return undefined;
    const digits = Math.max(this.#digits, found.digits) + found.decimals;
    if (digits > WIDE_DIGITS_MAX) return undefined;
    const width = digits > DECIMAL_DIGITS_MAX ? WIDE_DIGITS_MAX : DECIMAL_DIGITS_MAX;
    const type = found.decimals === 0 && width === DECIMAL_DIGITS_MAX ? 'BIGINT' : `DECIMAL(${width},${found.decimals})`;
    return { spelling: SPELLINGS[found.index]!, type };
  }
}

function widen(candidate: Candidate, digits: number, decimals: number): void {
  if (digits > candidate.digits) candidate.digits = digits;
  if (decimals > candidate.decimals) candidate.decimals = decimals;
}

export const isLocaleNumber = (text: string): boolean => PATTERNS.some((pattern) => pattern.test(text));
