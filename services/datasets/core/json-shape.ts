/** Accumulates the shape of JSON values, and infers a DuckDB type that holds all of them. `kinds` is a bit set of the types that a value fits. */
import { quotedName } from '../../base/sql-quote.ts';
import type { TableColumn } from '../contract.ts';
import { ColumnKinds } from './column-kinds.ts';
import { mergeTimes } from './iso-times.ts';
import { DOUBLE, kindsOfString } from './value-kinds.ts';

/** An object with more keys probably uses data as keys, such as dates, so it becomes a MAP. */
export const KEYS_MAX = 200;
/** Marks a number that was quoted before parsing, to preserve all its digits. */
const NUMBER_MARKER = '\uE000';
const STRINGS_AND_NUMBERS = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
const LONG_NUMBER = /\d{16}/;

/** Matches strings, NaN and Infinity (as Python writes them), and trailing commas. DuckDB accepts all of these. */
const STRINGS_AND_EXTENSIONS = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\b(?:NaN|Infinity|inf)\b|,(?=\s*[}\]])/gi;

export function parseKeepingDigits(text: string): unknown {
  try {
    return parse(text);
  } catch (error) {
    const plain = text.replace(STRINGS_AND_EXTENSIONS, (part) => (part[0] === '"' ? part : part === ',' ? '' : '0.5'));
    if (plain === text) throw error;
    return parse(plain);
  }
}

function parse(text: string): unknown {
  if (!LONG_NUMBER.test(text)) return JSON.parse(text);
  return JSON.parse(text.replace(STRINGS_AND_NUMBERS, (part) => (part[0] === '"' ? part : `"${NUMBER_MARKER}${part}"`)));
}

export class JsonShape {
  #values = 0;
  #booleans = 0;
  readonly #numbers = new ColumnKinds();
  #hasPoint = false;
  /** A number is too long for a DOUBLE to hold exactly. */
  #isLong = false;
  readonly #texts = new ColumnKinds();
  #lists = 0;
  #item: JsonShape | undefined;
  #objects = 0;
  /** Set by `declare`. */
  #given: string | undefined;
  readonly fields = new Map<string, JsonShape>();

  get hasValues(): boolean {
    return this.#values > 0;
  }

  add(value: unknown): void {
    if (value === null) return;
    this.#values++;
    if (typeof value === 'boolean') this.#booleans++;
    else if (typeof value === 'number') this.#addNumber(String(value));
    else if (typeof value === 'string' && value.startsWith(NUMBER_MARKER)) this.#addNumber(value.slice(1));
    else if (typeof value === 'string') this.#addText(value);
    else if (Array.isArray(value)) {
      this.#lists++;
      this.#item ??= new JsonShape();
      for (const item of value) this.#item.add(item);
    } else {
      this.#objects++;
      for (const [key, field] of Object.entries(value as object)) {
        const shape = this.fields.get(key) ?? new JsonShape();
        this.fields.set(key, shape);
        shape.add(field);
      }
    }
  }

  #addText(text: string): void {
    const { dates, isText } = this.#texts;
    const kinds = isText && dates.isSettled ? 0 : kindsOfString(text);
    if (!dates.isSettled) dates.add(text, kinds);
    if (isText) this.#texts.values++;
    else this.#texts.add(kinds);
  }

  #addNumber(digits: string): void {
    const kinds = kindsOfString(digits);
    this.#numbers.add(kinds);
    if ((kinds & DOUBLE) === 0 && LONG_NUMBER.test(digits.replace('.', ''))) this.#isLong = true;
    if (/[.eE]/.test(digits)) this.#hasPoint = true;
  }

  /** Gives a nested key a type, also if no sample had it. @param keys those of its path (key-paths.ts) */
  declare(keys: readonly string[], type: string): void {
    const [key, ...below] = keys;
    if (key === undefined) this.#given = type;
    else if (this.#item) this.#item.declare(keys, type);
    else if (key === '*' && this.#isMap) for (const field of this.fields.values()) field.declare(below, type);
    else if (this.#objects > 0 && (below.length === 0 || this.fields.has(key))) {
      const field = this.fields.get(key) ?? new JsonShape();
      this.fields.set(key, field);
      field.declare(below, type);
    }
  }

  /** Declared keys don't count, so that adding one does not change how the others are read. */
  get #isMap(): boolean {
    return [...this.fields.values()].filter((field) => field.#given === undefined).length > KEYS_MAX;
  }

  get #mapValues(): JsonShape {
    const all = new JsonShape();
    for (const shape of this.fields.values()) all.merge(shape);
    return all;
  }

  merge(other: JsonShape): void {
    this.#given ??= other.#given;
    this.#values += other.#values;
    this.#booleans += other.#booleans;
    this.#numbers.merge(other.#numbers);
    this.#hasPoint ||= other.#hasPoint;
    this.#isLong ||= other.#isLong;
    this.#texts.merge(other.#texts);
    this.#lists += other.#lists;
    this.#objects += other.#objects;
    if (other.#item) (this.#item ??= new JsonShape()).merge(other.#item);
    for (const [key, shape] of other.fields) {
      const own = this.fields.get(key) ?? new JsonShape();
      this.fields.set(key, own);
      own.merge(shape);
    }
  }

  /** Set if all values are strings, and those are dates in a locale's format. */
  get dates(): TableColumn['dates'] {
    return this.#values === this.#texts.values ? this.#texts.dates.found : undefined;
  }

  /** The keys, at any depth, whose values are such dates, or lists or maps of them. @param name the key of these values */
  datesAt(name: string): NonNullable<TableColumn['nestedDates']> {
    if (this.#item) return this.#item.datesAt(name);
    const { dates } = this;
    if (dates) return [{ name, ...dates, staysText: true }];
    if (!this.#isMap) return [...this.fields].flatMap(([key, field]) => field.datesAt(key));
    return this.#mapValues.datesAt(name).map((found) => (found.name === name ? { ...found, isMap: true } : found));
  }

  /** The ISO times among the strings, at any depth. */
  get times(): TableColumn['times'] {
    const below = this.#item ? [this.#item] : [...this.fields.values()];
    return below.map(({ times }) => times).reduce(mergeTimes, this.#texts.dates.times);
  }

  get hasNumbers(): boolean {
    return this.#numbers.values > 0;
  }

  /** The DuckDB type. `loose` also allows types that change the values' formatting (the alternative type `also` of `ColumnKinds`). */
  type(loose = false): string {
    if (this.#given !== undefined) return this.#given;
    const { type, also } = this.#numbers.type;
    switch (this.#values) {
      case 0:
        return 'JSON';
      case this.#booleans:
        return 'BOOLEAN';
      case this.#numbers.values:
        // In JSON, 1.1 and 1.10 are the same, so DOUBLE will do, unless a number has too many digits for it.
        if (type === 'BIGINT') return type;
        return this.#hasPoint && !this.#isLong ? 'DOUBLE' : loose ? (also ?? type) : 'VARCHAR';
      case this.#texts.values:
        return this.#textType(loose);
      case this.#lists:
        return `${this.#item!.type(loose)}[]`;
      case this.#objects:
        return this.#objectType(loose);
      default:
        // Mixed scalars become VARCHAR. As JSON, strings would keep their quotes and never equal a query's literals.
        return this.#lists + this.#objects === 0 ? 'VARCHAR' : 'JSON';
    }
  }

  #textType(loose: boolean): string {
    const { type, also } = this.#texts.type;
    if (['DATE', 'TIMESTAMP', 'TIME'].includes(type)) return type;
    return loose && also && /^TIME/.test(also) ? also : 'VARCHAR';
  }

  #objectType(loose: boolean): string {
    if (this.fields.size === 0) return 'MAP(VARCHAR, JSON)';
    if (this.#isMap) return `MAP(VARCHAR, ${this.#mapValues.type(loose)})`;
    const names = new Set([...this.fields.keys()].map((key) => key.toLowerCase()));
    // DuckDB's structs can't have empty keys, or keys that differ only in case.
    if (names.size < this.fields.size || names.has('')) return 'JSON';
    return `STRUCT(${[...this.fields].map(([key, shape]) => `${quotedName(key)} ${shape.type(loose)}`).join(', ')})`;
  }
}
