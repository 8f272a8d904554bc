/** With `cache.by`, an instance's units consist of keys, and a call gets all rows of its keys. */

export interface KeyBatchLimits {
  rows: number;
  bytes: number;
}

/** The keys of an instance, in the order of their rows. */
export class KeyBatches {
  readonly #limits: KeyBatchLimits;
  /** The rows and bytes before each key, and after the last. */
  readonly #rows = [0];
  readonly #bytes = [0];

  constructor(limits: KeyBatchLimits) {
    this.#limits = limits;
  }

  get count(): number {
    return this.#rows.length - 1;
  }

  add(rows: number, bytes: number): void {
    this.#rows.push(this.#rows.at(-1)! + rows);
    this.#bytes.push(this.#bytes.at(-1)! + bytes);
  }

  firstRowOf(key: number): number {
    return this.#rows[key]!;
  }

  /** Divides a range of keys into batches. Only a single key may exceed the limits. @returns the first key of each, and the end */
  boundsOf(from: number, to: number): number[] {
    const fits = (first: number, end: number): boolean =>
      this.#rows[end]! - this.#rows[first]! <= this.#limits.rows && this.#bytes[end]! - this.#bytes[first]! <= this.#limits.bytes;
    const bounds = [from];
    for (let key = from + 1; key <= to; key++) if (key === to || !fits(bounds.at(-1)!, key + 1)) bounds.push(key);
    return bounds;
  }
}
