/** Finds out whether a column of text has dates in a locale's format, such as `1/14/2026`, and which formats fit all of them. */
import type { TableColumn } from '../contract.ts';
import { isPlaceholder } from './conversion-hints.ts';
import { dateFormatsOf, isNumericMonth } from './date-formats.ts';

/** A column with this many more other values than dates is not examined further. */
const OTHERS_LEAD_MAX = 20;
/** Once this many dates leave no choice of formats, the others are only checked when they are read. */
const DATES_EXAMINED = 1_000;

export class DateSpellings {
  #dates = 0;
  #others = 0;
  #example: string | undefined;
  /** Those that fit all values so far. */
  #formats: readonly string[] | undefined;
  /** Dates repeat, and parsing one is slow. Most columns have none. */
  #seen: Set<string> | undefined;

  /** Whether further values can be skipped. */
  get isSettled(): boolean {
    return this.#others > this.#dates + OTHERS_LEAD_MAX || (this.#dates > DATES_EXAMINED && this.#formats!.length <= 1);
  }

  add(text: string): void {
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
    if (other.#formats) this.#keep(other.#formats);
  }

  /** Undefined unless most values are dates, and some are in a locale's format. `12/2025` beside `345/2025` is no month. */
  get found(): TableColumn['dates'] {
    if (this.#example === undefined) return undefined;
    const othersMax = isNumericMonth(this.#example) ? 0 : this.#dates;
    return this.#others > othersMax ? undefined : { example: this.#example, formats: [...this.#formats!] };
  }

  #keep(formats: readonly string[]): void {
    this.#formats = this.#formats?.filter((format) => formats.includes(format)) ?? formats;
  }
}
