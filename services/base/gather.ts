export interface GatherOptions<Item, Result> {
  /** Processes one batch. Returns one result per item, in the same order. */
  work(items: Item[]): Promise<Result[]>;
  /** Fallback for each item of a failed batch, because it is unknown which item caused the error. */
  onItemFailed(item: Item, error: unknown): Promise<Result>;
  concurrency: number;
  /** Maximum number of items in a batch. */
  batchSizeMax: number;
}

interface Waiting<Item, Result> {
  readonly item: Item;
  readonly resolve: (result: Result | Promise<Result>) => void;
}

/**
 * Combines calls of `add` into batches, like a database's group commit. Calls in the same tick of the event loop form one batch. While `concurrency`
 * batches are running, further calls wait and form the next batch. So a single call is never delayed, and under load the cost per call decreases.
 */
export class Gather<Item, Result> {
  readonly #options: GatherOptions<Item, Result>;
  #waiting: Waiting<Item, Result>[] = [];
  #underWay = 0;
  #scheduled = false;

  constructor(options: GatherOptions<Item, Result>) {
    this.#options = options;
  }

  add(item: Item): Promise<Result> {
    return new Promise((resolve) => {
      this.#waiting.push({ item, resolve });
      this.#schedule();
    });
  }

  #schedule(): void {
    if (this.#scheduled || this.#underWay >= this.#options.concurrency) return;
    this.#scheduled = true;
    setImmediate(() => {
      this.#scheduled = false;
      void this.#run(this.#waiting.splice(0, this.#options.batchSizeMax));
    });
  }

  async #run(group: Waiting<Item, Result>[]): Promise<void> {
    this.#underWay++;
    if (this.#waiting.length > 0) this.#schedule();
    try {
      const results = await this.#options.work(group.map(({ item }) => item));
      for (const [i, { resolve }] of group.entries()) resolve(results[i]!);
    } catch (error) {
      for (const { item, resolve } of group) resolve(this.#options.onItemFailed(item, error));
    }
    this.#underWay--;
    if (this.#waiting.length > 0) this.#schedule();
  }
}
