/** A counting semaphore with a fair queue: `take` waits until enough slots are free. */
export class Slots {
  #free: number;
  #queue: { count: number; go: () => void }[] = [];

  constructor(count: number) {
    this.#free = count;
  }

  /** Rejects with the signal's reason if it aborts first. */
  async take(count: number, signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    if (this.#queue.length === 0 && this.#free >= count) {
      this.#free -= count;
      return;
    }
    await new Promise<void>((resolve, reject) => {
      const leave = (): void => {
        this.#queue = this.#queue.filter((other) => other !== waiter);
        reject(signal!.reason);
        // Admit the waiters further back in the queue, which may need fewer slots.
        this.release(0);
      };
      const waiter = {
        count,
        go: () => {
          signal?.removeEventListener('abort', leave);
          resolve();
        },
      };
      this.#queue.push(waiter);
      signal?.addEventListener('abort', leave, { once: true });
    });
  }

  release(count: number): void {
    this.#free += count;
    while (this.#queue.length > 0 && this.#queue[0]!.count <= this.#free) {
      const next = this.#queue.shift()!;
      this.#free -= next.count;
      next.go();
    }
  }
}
