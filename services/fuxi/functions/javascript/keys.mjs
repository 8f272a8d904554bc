/** With `cache.by`, each row that a call returns must have a key of its batch. Otherwise a later run would keep or drop it by mistake. */

import { Refusal } from './failures.mjs';

/** A number and a BigInt are the same key. */
const comparable = (_, value) => (typeof value === 'bigint' || typeof value === 'number' ? String(value) : value);

/** Checks the rows, and passes them on to a writer. */
export class KeyCheck {
  #writer;
  #key;
  #expected;

  constructor(writer, key) {
    this.#writer = writer;
    this.#key = key;
  }

  /** @returns the rows, which are the next batch */
  expect(rows) {
    this.#expected = new Set(rows.map((row) => this.#textOf(row)));
    return rows;
  }

  add(row) {
    const missing = this.#key.find((name) => row[name] === undefined);
    if (missing !== undefined)
      throw new Refusal(`the function returned a row without the column "${missing}", which "cache.by" needs in each row`);
    // A rounded key can equal another one of the batch.
    const rounded = this.#key.find((name) => typeof row[name] === 'number' && Math.abs(row[name]) > Number.MAX_SAFE_INTEGER);
    if (rounded !== undefined)
      throw new Refusal(`the function returned the key "${rounded}" as a number, which may have rounded it; keep it a BigInt`);
    if (!this.#expected.has(this.#textOf(row))) {
      const shown = this.#key.map((name) => `${name} = ${row[name]}`).join(', ');
      throw new Refusal(`the function returned a row with ${shown}, but with "cache.by" it needs a key of its batch`);
    }
    this.#writer.add(row);
  }

  #textOf(row) {
    return JSON.stringify(
      this.#key.map((name) => row[name]),
      comparable,
    );
  }
}
