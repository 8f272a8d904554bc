export interface BatcherOptions<Item, Result> {
  /** Processes one batch. Returns one result per item, in the same order. */
  work(items: Item[]): Promise<Result[]>;
  /** Fallback for each item of a failed batch, because it is unknown which item caused the error. */
  onItemFailed(item: Item, error: unknown): Promise<Result>;
  concurrency: number;
  /** Maximum number of items in a batch. */
  batchSizeMax: number;
}

interface QueuedCall<Item, Result> {
  readonly item: Item;
  readonly resolve: (result: Result | Promise<Result>) => void;
}

/**
 * Combines calls of `add` into batches, like a database's group commit. Calls in the same tick of the event loop form one batch. While `concurrency`
 * batches are running, further calls wait and form the next batch. So a single call is never delayed, and under load the cost per call decreases.
 */
export class Batcher<Item, Result> {
  readonly #options: BatcherOptions<Item, Result>;
  #waiting: QueuedCall<Item, Result>[] = [];
  #runningBatches = 0;
  #scheduled = false;

  constructor(options: BatcherOptions<Item, Result>) {
    this.#options = options;
  }

  add(item: Item): Promise<Result> {
    return new Promise((resolve) => {
      this.#waiting.push({ item, resolve });
      this.#schedule();
    });
  }

  #schedule(): void {
    if (this.#scheduled || this.#runningBatches >= this.#options.concurrency) return;
    this.#scheduled = true;
    setImmediate(() => {
      this.#scheduled = false;
      void this.#run(this.#waiting.splice(0, this.#options.batchSizeMax));
    });
  }

  async #run(batch: QueuedCall<Item, Result>[]): Promise<void> {
    this.#runningBatches++;
    if (this.#waiting.length > 0) this.#schedule();
    try {
      const results = await this.#options.work(batch.map(({ item }) => item));
      for (const [i, { resolve }] of batch.entries()) resolve(results[i]!);
    } catch (error) {
      for (const { item, resolve } of batch) resolve(this.#options.onItemFailed(item, error));
    }
    this.#runningBatches--;
    if (this.#waiting.length > 0) this.#schedule();
  }
}
