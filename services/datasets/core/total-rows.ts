/**
 * Detects a row that is the total of other rows, and so doubles every sum. A word is no proof, since Total is also a company, and nor is one equal
 * sum, since 10 and 20 are often followed by 30. So a row needs a label and a sum, or else exact sums of many values at an end of the table.
 * A running id is no sum, although 3 follows 1 and 2.
 */
import type { CsvCells, CsvSyntax } from './csv-cells.ts';
import { rowProblem } from './csv-row-problem.ts';
import { CsvRows } from './csv-rows.ts';
import { NO_BYTES } from './memory.ts';

const WORDS =
  '(sub-?)?totals?|totale|totaal|totalt|sum|summe|zwischensumme|gesamt(summe|ergebnis)?|insgesamt|zusammen|ergebnis|ensemble|suma|razem|итого|всего';
const ASIAN_WORDS = '[合总總小]\\s*[计計]|^計$|[总總]数|합계|소계';
const LABEL = new RegExp(`(^|\\P{L})(${WORDS})($|\\P{L})|^\\s*all\\s*$|${ASIAN_WORDS}`, 'iu');
/** A label without other words. `Total Wine` may be a shop. */
const PLAIN_LABEL = new RegExp(`^\\P{L}*(grand )?(${WORDS}|all|${ASIAN_WORDS})( g[eé]n[eé]rale?)?\\P{L}*$`, 'iu');

/** Enough for a totals row and the footnotes below it. */
export const END_BYTES = 8 << 10;
/** Reports are short. Of a longer table only the end is checked, so that summing does not slow inference. */
const ROWS_SUMMED = 10_000;
/** Published figures are rounded one by one, so their total is a little off. */
const ROUNDING = 0.005;
const EXACT = 1e-12;
/** Without a label: how many values other than 0 must add up, in each column and in all. */
const COLUMN_ADDENDS_MIN = 3;
const ADDENDS_MIN = 6;

const CURRENCY = '(?:[A-Z]{0,2}\\p{Sc}|[A-Z]{3}\\s)';
const UNIT = '(?:\\p{Sc}|%|\\p{L}{1,3}\\.?)';
const AMOUNT = new RegExp(`^[-−+(\\s]*${CURRENCY}?[-−(\\s]*(\\d[\\d.,'’\\s]*)\\)?\\s*${UNIT}?[-)\\s]*$`, 'u');
const AMOUNT_BYTES_MAX = 32;

const NEWLINE = 0x0a;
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
  /** It is the first or last row with numbers, and has only a plain label and what the other rows explain. */
  isCertain?: boolean;
}

/** The sum of a column's numbers, under one reading of their separators. */
class Sum {
  total = 0;
  count = 0;
  /** The values other than 0. */
  addends = 0;
  largest = 0;
  /** The next running id. NaN unless the values count up by one. */
  #nextId = Number.NaN;

  add(value: number): void {
    if (Number.isNaN(value)) return;
    this.#nextId = this.count === 0 || this.isNextId(value) ? value + 1 : Number.NaN;
    this.count++;
    if (value === 0) return;
    this.total += value;
    this.addends++;
    if (Math.abs(value) > this.largest) this.largest = Math.abs(value);
  }

  isNextId(value: number): boolean {
    return value === this.#nextId;
  }

  equals(value: number, tolerance: number): boolean {
    // Values that cancel, as those of a ledger do, have the sum 0.
    if (value === 0) return this.addends > 1 && Math.abs(this.total) <= EXACT * this.largest;
    return Math.abs(value - this.total) <= tolerance * Math.abs(value);
  }
}

/** A row's numbers, or NaN. Each column has two: read with a decimal point, and with a decimal comma. */
type Numbers = Float64Array;

export class TotalRows {
  /** A labelled sum of the rows above it. */
  #labelled: TotalRow | undefined;
  /** Rows with numbers follow `#labelled`, so nothing more can be learned. */
  #isLabelledInside = false;
  /** The last row so far, if it counts as a total only at the end of the table. */
  #last: TotalRow | undefined;
  #first: (TotalRow & { numbers: Numbers; texts: string[] }) | undefined;
  /** The first row has a label, and the sums of some rows below it. */
  #isFirstASum = false;
  #rows = 0;
  #end: Uint8Array = NO_BYTES;
  readonly #syntax: CsvSyntax;
  readonly #rowsMax: number;
  readonly #numbers: Numbers;
  readonly #sums: Sum[];
  readonly #sumsBelowFirst: Sum[];
  /** Set if the second row has a label and repeats the first. It is the total of a group only if another total follows. */
  #sumsBelowRepeat: Sum[] | undefined;

  constructor(syntax: CsvSyntax, width: number, { sumsAll = false } = {}) {
    this.#syntax = syntax;
    this.#rowsMax = sumsAll ? Number.POSITIVE_INFINITY : ROWS_SUMMED;
    this.#numbers = new Float64Array(2 * width);
    this.#sums = Array.from(this.#numbers, () => new Sum());
    this.#sumsBelowFirst = Array.from(this.#numbers, () => new Sum());
  }

  /** Whether some rows were too late to be summed. */
  get isFull(): boolean {
    return this.#rows > this.#rowsMax;
  }

  add(cells: CsvCells, bytes: Uint8Array, row: number): void {
    if (this.#isLabelledInside || this.isFull) return;
    const numbers = this.#numbers;
    if (!readNumbers(cells, bytes, numbers)) return;
    if (this.#labelled) {
      this.#isLabelledInside = true;
      return;
    }
    this.#last = undefined;
    const isGroupSum = this.#isGroupSum(numbers);
    if (this.#sumsBelowRepeat) addAll(numbers, this.#sumsBelowRepeat);
    if (isGroupSum || areRoundedSums(numbers, this.#sums)) this.#addSum(cells.texts(bytes), row);
    else if (isSumOrId(numbers, this.#sums)) this.#addSumOrId(cells.texts(bytes), row);
    this.#rows++;
    addAll(numbers, this.#sums);
    if (this.#first) addAll(numbers, this.#sumsBelowFirst);
    this.#first ??= { row, label: labelOf(cells.texts(bytes)), numbers: numbers.slice(), texts: cells.texts(bytes) };
    // Statistics put a total above its parts, and further groups may follow.
    const { label } = this.#first;
    const mayBeSum = label !== undefined && (this.#rows > 2 || PLAIN_LABEL.test(label));
    if (mayBeSum && areRoundedSums(this.#first.numbers, this.#sumsBelowFirst)) this.#isFirstASum = true;
  }

  /** Whether the row is the sum of the next group, or of all groups. */
  #isGroupSum(numbers: Numbers): boolean {
    if (!this.#sumsBelowRepeat) return false;
    return areRoundedSums(numbers, this.#sumsBelowRepeat) || areRoundedSums(numbers, this.#sumsBelowFirst);
  }

  #addSum(texts: readonly string[], row: number): void {
    const label = labelOf(texts);
    if (label === undefined) {
      if (areExactSums(this.#numbers, this.#sums)) this.#last = { row, label };
      return;
    }
    const total = { row, label, isCertain: isPlainTotal(texts, this.#numbers, this.#sums) };
    if (this.#rows > 1) {
      this.#labelled = total;
      return;
    }
    this.#sumsBelowRepeat = this.#sums.map(() => new Sum());
    if (PLAIN_LABEL.test(label)) this.#last = total;
  }

  /** An id stands before a name, or goes on in the next row. So only a last row that begins with its label is in doubt. */
  #addSumOrId([label = '']: readonly string[], row: number): void {
    if (PLAIN_LABEL.test(label)) this.#last = { row, label };
  }

  /** Adds the next bytes of the table, of which only the last are kept. */
  addToEnd(bytes: Uint8Array): void {
    this.#end = Buffer.concat([this.#end, bytes.subarray(-END_BYTES)]).subarray(-END_BYTES);
  }

  /** @param isWhole all rows of the table were added */
  found(isWhole: boolean): TotalRow | undefined {
    const areAllSummed = isWhole && !this.isFull && !this.#isLabelledInside;
    const first = this.#first;
    if (first?.label && this.#isFirstASum) {
      const isOfAll = areAllSummed && !this.#labelled && areRoundedSums(first.numbers, this.#sumsBelowFirst);
      return { row: first.row, label: first.label, isCertain: isOfAll && isPlainTotal(first.texts, first.numbers, this.#sumsBelowFirst) };
    }
    if (this.#labelled) return { ...this.#labelled, isCertain: areAllSummed && this.#labelled.isCertain };
    if (!areAllSummed) {
      const isFirstLarger = first?.label && exceedsSums(first.numbers, this.#sumsBelowFirst);
      return isFirstLarger ? { row: first.row, label: first.label } : this.#foundAtEnd();
    }
    if (this.#last !== undefined) return this.#last;
    return first && areExactSums(first.numbers, this.#sumsBelowFirst) ? { row: first.row, label: undefined } : undefined;
  }

  /** The bytes of the end begin in the middle of a row. */
  #foundAtEnd(): TotalRow | undefined {
    let label: string | undefined;
    const rows = new CsvRows(this.#syntax, (bytes) => {
      if (rowProblem(rows.cells, this.#numbers.length / 2)) return;
      readNumbers(rows.cells, bytes, this.#numbers);
      if (exceedsSums(this.#numbers, this.#sums)) label ??= labelOf(rows.cells.texts(bytes));
    });
    rows.push(this.#end, this.#end.indexOf(NEWLINE) + 1, this.#end.length, true);
    return label === undefined ? undefined : { label };
  }
}

/** Whether a number could be the sum of a table, of which `sums` has only a part. */
const exceedsSums = (numbers: Numbers, sums: readonly Sum[]): boolean =>
  sums.some(({ total, largest, addends }, i) => addends > 1 && Math.abs(numbers[i]!) > Math.max(largest, (1 - ROUNDING) * Math.abs(total)));

/**
 * Whether the row has no value of its own. Its only text is a plain label, and the other rows explain each number after it: as their sum, their mean,
 * or the ratio of two of their sums. A number before the label is a key, so all rows must share it, as they may a year.
 */
function isPlainTotal(texts: readonly string[], numbers: Numbers, sums: readonly Sum[]): boolean {
  const words = texts.filter((text, cell) => Number.isNaN(numbers[2 * cell]) && /[\p{L}\p{N}]/u.test(text));
  if (!words.every((text) => PLAIN_LABEL.test(text))) return false;
  const labelCell = texts.findIndex((text) => PLAIN_LABEL.test(text));
  if (labelCell < 0) return false;
  const totals = [...new Set(numbers.filter((value, i) => sums[i]!.equals(value, ROUNDING)))];
  if (totals.length === 0) return false;
  const ratios = totals.flatMap((part) => totals.filter((whole) => whole !== part).map((whole) => part / whole));
  const percentages = ratios.map((ratio) => 100 * ratio);
  const isExplained = (i: number): boolean => {
    const value = numbers[i]!;
    if (Number.isNaN(value)) return true;
    const { total, count, largest } = sums[i]!;
    if (i < 2 * labelCell) return value === largest && total === count * value;
    const isNear = (expected: number): boolean => Math.abs(value - expected) <= ROUNDING * Math.abs(value) + EXACT * largest;
    if (isNear(total) || isNear(total / count)) return true;
    return Math.abs(value) <= largest && (ratios.some(isNear) || percentages.some(isNear));
  };
  for (let i = 0; i < numbers.length; i += 2) if (!isExplained(i) && !isExplained(i + 1)) return false;
  return true;
}

const labelOf = (texts: readonly string[]): string | undefined => texts.find((text) => LABEL.test(text));

/** As 3 is, below 1 and 2. */
const isSumOrId = (numbers: Numbers, sums: readonly Sum[]): boolean =>
  sums.some((sum, i) => sum.isNextId(numbers[i]!) && sum.equals(numbers[i]!, EXACT));

function addAll(numbers: Numbers, sums: readonly Sum[]): void {
  for (let i = 0; i < numbers.length; i++) sums[i]!.add(numbers[i]!);
}

/** Whether one number is a sum of several values, or all numbers repeat those of a single row. */
function areRoundedSums(numbers: Numbers, sums: readonly Sum[]): boolean {
  let repeats = 0;
  let differences = 0;
  for (let i = 0; i < numbers.length; i++) {
    const sum = sums[i]!;
    if (sum.isNextId(numbers[i]!) || !sum.equals(numbers[i]!, ROUNDING)) differences += numbers[i] ? 1 : 0;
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
    const isPlain = readNumber(bytes, start, end, numbers, cell);
    const amount = isPlain ? undefined : plainAmount(bytes, start, end);
    if (isPlain || (amount && readNumber(amount, 0, amount.length, numbers, cell))) hasNumber = true;
  }
  return hasNumber;
}

/** Removes the currency of an amount such as `$1,000.00`, and turns the `(5)` and `5-` of accountants into `-5`. */
function plainAmount(bytes: Uint8Array, start: number, end: number): Uint8Array | undefined {
  if (end - start > AMOUNT_BYTES_MAX) return undefined;
  const cell = bytes.subarray(start, end);
  if (!cell.some((byte) => byte >= ZERO && byte <= ZERO + 9)) return undefined;
  const [text, digits] = AMOUNT.exec(Buffer.from(cell.buffer, cell.byteOffset, cell.length).toString()) ?? [];
  return text === undefined ? undefined : Buffer.from(`${/[-−(]/.test(text) ? '-' : ''}${digits}`);
}

/** Stores both readings of a cell in `numbers`. @returns whether it is a number */
function readNumber(bytes: Uint8Array, start: number, end: number, numbers: Numbers, cell: number): boolean {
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
  return !Number.isNaN(digits);
}
