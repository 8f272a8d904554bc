/** The cursor of a function: it returns `{ rows, cursor }`, or yields its rows and returns the cursor. */
import { isDeepStrictEqual, types } from 'node:util';
import { Refusal } from './failures.mjs';

export class Cursor {
  #next;

  constructor(text) {
    this.given = JSON.parse(text);
  }

  rowsOf(result) {
    if (types.isGeneratorObject(result)) return this.#yielded(result);
    if (!isDeepStrictEqual(Object.keys(result ?? {}).sort(), ['cursor', 'rows']))
      throw new Refusal('a function with "cursor" must return { rows, cursor }, or yield its rows and then return the cursor');
    this.#next = result.cursor;
    return result.rows;
  }

  async *#yielded(rows) {
    this.#next = yield* rows;
  }

  /** Call when all rows are written, since a lazy result may change the cursor until then. */
  next(hasRows) {
    const value = this.#next ?? null;
    if (value === null && (hasRows || this.given !== null))
      throw new Refusal('the function returned no cursor, so the next run would read everything again; return the last cursor');
    const text = JSON.stringify(value, (_, each) => (typeof each === 'bigint' ? null : each)) ?? 'null';
    if (!isDeepStrictEqual(JSON.parse(text), value))
      throw new Refusal('the cursor must be a value of JSON, such as a number or the text of a time');
    return text;
  }
}
