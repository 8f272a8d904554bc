/**
 * Detects a row that is the total of other rows, and so doubles every sum. A word is no proof, since Total is also a company, and nor is one equal
 * sum, since 10 and 20 are often followed by 30. So a row needs a label and a sum, or else exact sums of many values at an end of the table.
 */
import type { CsvCells } from './csv-cells.ts';

const WORDS =
  '(sub-?)?totals?|totale|totaal|totalt|sum|summe|zwischensumme|gesamt(summe|ergebnis)?|insgesamt|zusammen|ergebnis|ensemble|suma|razem|итого|всего';
const LABEL = new RegExp(`(^|\\P{L})(${WORDS})($|\\P{L})|^\\s*all\\s*$|[合总總小]\\s*[计計]|^計$|[总總]数|합계|소계`, 'iu');

/** Reports are short. Of a longer table only the end is checked, so that summing does not slow inference. */
const ROWS_SUMMED = 10_000;
/** Published figures are rounded one by one, so their total is a little off. */
const ROUNDING = 0.005;
const EXACT = 1e-12;
/** Without a label: how many values other than 0 must add up, in each column and in all. */
const COLUMN_ADDENDS_MIN = 3;
const ADDENDS_MIN = 6;

const POINT = 0x2e;
const COMMA = 0x2c;
const MINUS = 0x2d;
const SPACE = 0x20;
const APOSTROPHE = 0x27;
const ZERO = 0x30;

export interface TotalRow {
  /** Absent for a row at the end of a long table. */
  row?: number;
  label: string | undefined;
}

/** The sum of a column's numbers, under one reading of their separators. */
class Sum {
  total = 0;
  addends = 0;
  largest = 0;

  add(value: number): void {
    if (!value) return;
    this.total += value;
    this.addends++;
    if (Math.abs(value) > this.largest) this.largest = Math.abs(value);
  }

  equals(value: number, tolerance: number): boolean {
    return value !== 0 && Math.abs(value - this.total) <= tolerance * Math.abs(value);
  }
}

/** A row's numbers, or NaN. Each column has two: read with a decimal point, and with a decimal comma. */
type Numbers = Float64Array;

export class TotalRows {
  #labelled: TotalRow | undefined;
  /** The last row so far, if it has the exact sums of those above. */
  #last: number | undefined;
  #first: (TotalRow & { numbers: Numbers }) | undefined;
  #rows = 0;
  readonly #numbers: Numbers;
  readonly #sums: Sum[];
  readonly #sumsBelowFirst: Sum[];

  constructor(width: number) {
    this.#numbers = new Float64Array(2 * width);
    this.#sums = Array.from(this.#numbers, () => new Sum());
    this.#sumsBelowFirst = Array.from(this.#numbers, () => new Sum());
  }

  /** Whether some rows were too late to be summed. */
  get isFull(): boolean {
    return this.#rows > ROWS_SUMMED;
  }

  add(cells: CsvCells, bytes: Uint8Array, row: number): void {
    if (this.#labelled || this.isFull) return;
    const numbers = this.#numbers;
    if (!readNumbers(cells, bytes, numbers)) return;
    this.#last = undefined;
    if (areRoundedSums(numbers, this.#sums)) {
      const label = labelOf(cells, bytes);
      if (label) this.#labelled = { row, label };
      if (areExactSums(numbers, this.#sums)) this.#last = row;
    }
    this.#rows++;
    addAll(numbers, this.#sums);
    if (this.#first) addAll(numbers, this.#sumsBelowFirst);
    this.#first ??= { row, label: labelOf(cells, bytes), numbers: numbers.slice() };
    // Statistics put a total above its parts, and further groups may follow.
    if (this.#first.label && areRoundedSums(this.#first.numbers, this.#sumsBelowFirst)) this.#labelled ??= this.#first;
  }

  /** Checks one of the last rows of a table that was not summed whole. */
  addLate(cells: CsvCells, bytes: Uint8Array): void {
    readNumbers(cells, bytes, this.#numbers);
    const exceedsSum = this.#sums.some(({ total, largest, addends }, i) => {
      return addends > 1 && Math.abs(this.#numbers[i]!) > Math.max(largest, (1 - ROUNDING) * Math.abs(total));
    });
    const label = exceedsSum ? labelOf(cells, bytes) : undefined;
    if (label) this.#labelled ??= { label };
  }

  /** @param isWhole all rows of the table were added */
  found(isWhole: boolean): TotalRow | undefined {
    if (this.#labelled || !isWhole || this.isFull) return this.#labelled;
    if (this.#last !== undefined) return { row: this.#last, label: undefined };
    return this.#first && areExactSums(this.#first.numbers, this.#sumsBelowFirst) ? this.#first : undefined;
  }
}

const labelOf = (cells: CsvCells, bytes: Uint8Array): string | undefined => cells.texts(bytes).find((text) => LABEL.test(text));

function addAll(numbers: Numbers, sums: readonly Sum[]): void {
  for (let i = 0; i < numbers.length; i++) sums[i]!.add(numbers[i]!);
}

/** Whether one number is a sum of several values, or all numbers repeat those of a single row. */
function areRoundedSums(numbers: Numbers, sums: readonly Sum[]): boolean {
  let repeats = 0;
  let differences = 0;
  for (let i = 0; i < numbers.length; i++) {
    const sum = sums[i]!;
    if (!sum.equals(numbers[i]!, ROUNDING)) differences += numbers[i] ? 1 : 0;
    else if (sum.addends > 1) return true;
    else repeats++;
  }
  return repeats > 0 && differences === 0;
}

function areExactSums(numbers: Numbers, sums: readonly Sum[]): boolean {
  const addendsAt = (i: number): number => {
    const sum = sums[i]!;
    const isTotal = sum.addends >= COLUMN_ADDENDS_MIN && sum.equals(numbers[i]!, EXACT) && Math.abs(sum.total) > sum.largest;
    return isTotal ? sum.addends : 0;
  };
  let addends = 0;
  for (let i = 0; i < numbers.length; i += 2) addends += Math.max(addendsAt(i), addendsAt(i + 1));
  return addends >= ADDENDS_MIN;
}

/** @returns whether the row has a number */
function readNumbers(cells: CsvCells, bytes: Uint8Array, numbers: Numbers): boolean {
  let hasNumber = false;
  for (let cell = 0; 2 * cell < numbers.length; cell++) {
    const start = cells.starts[cell]!;
    const end = cells.ends[cell]!;
    const sign = bytes[start] === MINUS ? -1 : 1;
    let digits = start < end ? 0 : Number.NaN;
    // The powers of ten since the last point and the last comma, or 0 without one.
    let pointScale = 0;
    let commaScale = 0;
    for (let at = sign < 0 ? start + 1 : start; at < end && !Number.isNaN(digits); at++) {
      const byte = bytes[at]!;
      if (byte >= ZERO && byte <= ZERO + 9) {
        digits = 10 * digits + byte - ZERO;
        pointScale *= 10;
        commaScale *= 10;
      } else if (byte === POINT) pointScale = 1;
      else if (byte === COMMA) commaScale = 1;
      else if (byte !== SPACE && byte !== APOSTROPHE && (byte < 0x80 || at === start)) digits = Number.NaN;
    }
    numbers[2 * cell] = (sign * digits) / (pointScale || 1);
    // Unless three digits follow it, a point separates no thousands.
    const isDecimalPoint = commaScale === 0 && pointScale !== 1_000;
    numbers[2 * cell + 1] = isDecimalPoint ? numbers[2 * cell]! : (sign * digits) / (commaScale || 1);
    hasNumber ||= !Number.isNaN(digits);
  }
  return hasNumber;
}
