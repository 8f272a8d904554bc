/** An approximate LRU cache of two maps. When the young one has `max` entries, it replaces the old one. A hit in the old one is copied back. */
export class GenerationCache<T> {
  readonly #max: number;
  #young = new Map<string, T>();
  #old = new Map<string, T>();

  constructor(max: number) {
    this.#max = max;
  }

  get(key: string): T | undefined {
    const young = this.#young.get(key);
    if (young !== undefined) return young;
    const old = this.#old.get(key);
    if (old !== undefined) this.set(key, old);
    return old;
  }

  /** Caches only what `compute` has given without an error. */
  async orCompute(key: string, compute: () => Promise<T>): Promise<T> {
    const value = this.get(key) ?? (await compute());
    if (!this.#young.has(key)) this.set(key, value);
    return value;
  }

  set(key: string, value: T): void {
    if (this.#young.size >= this.#max) {
      this.#old = this.#young;
      this.#young = new Map();
    }
    this.#young.set(key, value);
  }
}
