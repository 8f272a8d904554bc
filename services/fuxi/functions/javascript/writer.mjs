/**
 * Writes the rows that a function returns to files of JSON lines, called segments. A new segment begins whenever a column or a type changes, and the
 * runner merges them. So rows stream to disk, although the final columns are known only at the end.
 */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { encodeFields, keysOf, NULL, unsupported } from './encode.mjs';
import { Refusal } from './failures.mjs';

/** The estimated size of the rows that are encoded together. */
const ROWS_BYTES = 4 << 20;
const VALUE_BYTES = 32;
const DEPTH_MAX = 100;

export const typeNameOf = (value) => (typeof value === 'object' ? Object.prototype.toString.call(value).slice(8, -1) : typeof value);

/** Private fields and getters are not copied, so such an instance would become an empty object. */
function hasOnlyHiddenFields(object) {
  const prototype = Object.getPrototypeOf(object);
  if (prototype === Object.prototype || prototype === null || Object.keys(object).length > 0) return false;
  return Object.getPrototypeOf(prototype) !== null && Object.getOwnPropertyNames(prototype).length > 1;
}

export class TableWriter {
  #directory;
  #inputTypes;
  #rows = [];
  #rowsBytes = 0;
  /** The size of the snapshot that is being taken. */
  #bytes = 0;
  #segments = [];

  constructor(directory, inputColumns) {
    this.#directory = directory;
    this.#inputTypes = new Map(inputColumns.map(({ name, type }) => [name, type]));
  }

  add(row) {
    this.put(this.snapshot(row));
  }

  /** @returns a copy of plain values, and its estimated size */
  snapshot(row) {
    this.#bytes = VALUE_BYTES;
    return [this.#snapshotObject(row, undefined, 0), this.#bytes];
  }

  put([row, bytes]) {
    this.#rows.push(row);
    this.#rowsBytes += bytes;
    if (this.#rowsBytes >= ROWS_BYTES) this.#flush();
  }

  /** @returns the segments, for the runner */
  close() {
    this.#flush();
    if (this.#rows.length > 0) throw new Refusal('the function returned only empty objects, but a table needs a column');
    return this.#segments;
  }

  /** Copies a value, since a generator may change what it has yielded, and estimates its size. */
  #snapshot(value, column, depth) {
    this.#bytes += VALUE_BYTES + (typeof value === 'string' ? value.length : 0);
    if (value === undefined || value === null) return null;
    if (typeof value !== 'object' && typeof value !== 'function' && typeof value !== 'symbol') return value;
    if (depth > DEPTH_MAX) throw unsupported(column, 'a value that contains itself, or is nested too deeply');
    const copy = (item) => this.#snapshot(item, column, depth + 1);
    if (value instanceof Date) return new Date(value);
    if (value instanceof Uint8Array) {
      this.#bytes += value.length;
      return Buffer.from(value);
    }
    if (Array.isArray(value) || (ArrayBuffer.isView(value) && !(value instanceof DataView))) return Array.from(value, copy);
    if (value instanceof Map) return new Map([...value].map((entry) => entry.map(copy)));
    if (typeof value.toJSON === 'function') return copy(value.toJSON());
    if (typeNameOf(value) === 'Object') return this.#snapshotObject(value, column, depth + 1);
    throw unsupported(
      column,
      `a value of the type ${value.constructor?.name}; convert it to a string, a number, an array or a plain object`,
    );
  }

  #snapshotObject(object, column, depth) {
    const copy = { ...object };
    if (hasOnlyHiddenFields(object)) {
      const what = `an instance of ${object.constructor.name}, which has no public fields; give it a method toJSON, or convert it to a plain object`;
      throw column === undefined ? new Refusal(`the function returned ${what}`) : unsupported(column, what);
    }
    for (const key in copy) copy[key] = this.#snapshot(copy[key], column ?? key, depth);
    return copy;
  }

  #flush() {
    let segment = this.#segments.at(-1);
    const earlierTypes = new Map(segment?.columns.map(({ name, type }) => [name, type]));
    const names = [...new Set([...earlierTypes.keys(), ...keysOf(this.#rows)])];
    this.#rowsBytes = 0;
    if (this.#rows.length === 0 || names.length === 0) return;
    const hintOf = (name) => [earlierTypes.get(name), this.#inputTypes.get(name)].find((type) => type && type.kind !== 'null') ?? NULL;
    const { type, encoded } = encodeFields(this.#rows.splice(0), names, hintOf);
    if (JSON.stringify(type.fields) !== JSON.stringify(segment?.columns)) {
      segment = { file: `${this.#segments.length}.jsonl`, rows: 0, bytes: 0, columns: type.fields, lineLengthMax: 0 };
      this.#segments.push(segment);
    }
    const lines = encoded.map((row) => JSON.stringify(row));
    const text = `${lines.join('\n')}\n`;
    appendFileSync(join(this.#directory, segment.file), text);
    segment.bytes += text.length;
    segment.rows += lines.length;
    for (const line of lines) segment.lineLengthMax = Math.max(segment.lineLengthMax, line.length);
  }
}
