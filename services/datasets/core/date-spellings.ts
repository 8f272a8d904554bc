/** Finds out whether a column of text has dates in a locale's format, such as `1/14/2026`, and which formats fit all of them. */
import type { IsoTimes, TableColumn } from '../contract.ts';
import { isPlaceholder } from './conversion-hints.ts';
import { dateFormatsOf, isNumericMonth } from './date-formats.ts';
import { isIsoTime, mergeTimes, patternOf, shapeOf } from './iso-times.ts';
import { AS_TIMESTAMP } from './value-kinds.ts';

/** A column with this many more other values than dates is not examined further. */
const OTHERS_LEAD_MAX = 20;
/** Once this many dates leave no choice of formats, the others are only checked when they are read. */
const DATES_EXAMINED = 1_000;

export class DateSpellings {
  /** Set if the column has ISO times. */
  times: IsoTimes | undefined;
  #firstTime: RegExp | undefined;
  #dates = 0;
  #others = 0;
  #example: string | undefined;
  /** Those that fit all values so far. */
  #formats: readonly string[] | undefined;
  /** Dates repeat, and parsing one is slow. Most columns have none. */
  #seen: Set<string> | undefined;

  /** Whether further values can be skipped. */
  get isSettled(): boolean {
    if (this.#others > this.#dates + OTHERS_LEAD_MAX) return true;
    // An offset changes only with the season.
    if (this.times && !this.times.isMixed) return false;
    return this.#dates > DATES_EXAMINED && this.#formats!.length <= 1;
  }

  /** @param kinds those of the text (value-kinds.ts) */
  add(text: string, kinds: number): void {
    const isTime = isIsoTime(kinds);
    if (isTime && !this.#firstTime?.test(text)) {
      this.#firstTime ??= patternOf(text);
      this.times = mergeTimes(this.times, { shape: shapeOf(text) });
    }
    if (kinds === 0) this.#addText(text);
    else this.addTyped(isTime || (kinds & AS_TIMESTAMP) !== 0);
  }

  #addText(text: string): void {
    if (this.#seen?.has(text)) {
      this.#dates++;
      return;
    }
    if (text === '') return;
    const value = text.trim();
    const formats = dateFormatsOf(value);
    this.#keep(formats);
    if (formats.length === 0) {
      if (!isPlaceholder(value)) this.#others++;
      return;
    }
    this.#dates++;
    this.#example ??= value;
    this.#seen ??= new Set();
    if (this.#seen.size < DATES_EXAMINED) this.#seen.add(text);
  }

  /** Adds a value that has a type of its own, such as a number or a date in SQL's format. */
  addTyped(isDate: boolean): void {
    this.#keep([]);
    if (isDate) this.#dates++;
    else this.#others++;
  }

  merge(other: DateSpellings): void {
    this.#dates += other.#dates;
    this.#others += other.#others;
    this.#example ??= other.#example;
    this.times = mergeTimes(this.times, other.times);
    if (other.#formats) this.#keep(other.#formats);
  }

  /** Undefined unless most values are dates, and some are in a locale's format. `12/2025` beside `345/2025` is no month. */
  get found(): TableColumn['dates'] {
    if (this.#example === undefined) return undefined;
    const othersMax = isNumericMonth(this.#example) ? 0 : this.#dates;
    return this.#others > othersMax ? undefined : { example: this.#example, formats: [...this.#formats!] };
  }

  #keep(formats: readonly string[]): void {
    if (this.#formats?.length === 0) return;
    this.#formats = this.#formats?.filter((format) => formats.includes(format)) ?? formats;
  }
}
