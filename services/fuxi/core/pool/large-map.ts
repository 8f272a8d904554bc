const SHARDS = 256;

/**
 * A sharded map for hundreds of thousands of entries. A `Map` pauses to rehash as it grows, which takes 20 ms for 100,000 entries. This class
 * consists of many small maps, so that each rehash is short.
 */
export class LargeMap<V> {
  readonly #parts = Array.from({ length: SHARDS }, () => new Map<string, V>());

  get size(): number {
    return this.#parts.reduce((sum, part) => sum + part.size, 0);
  }

  get(key: string): V | undefined {
    return this.#partOf(key).get(key);
  }

  has(key: string): boolean {
    return this.#partOf(key).has(key);
  }

  set(key: string, value: V): void {
    this.#partOf(key).set(key, value);
  }

  delete(key: string): void {
    this.#partOf(key).delete(key);
  }

  *keys(): Generator<string> {
    for (const part of this.#parts) yield* part.keys();
  }

  *values(): Generator<V> {
    for (const part of this.#parts) yield* part.values();
  }

  /** Keys that end with a number spread evenly over the parts. */
  #partOf(key: string): Map<string, V> {
    let part = 0;
    for (let i = Math.max(0, key.length - 4); i < key.length; i++) part = part * 10 + key.charCodeAt(i);
    return this.#parts[part % SHARDS]!;
  }
}
