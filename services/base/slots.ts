/** A counting semaphore with a fair queue: `take` waits until enough slots are free. */
export class Slots {
  #free: number;
  #line: { count: number; go: () => void }[] = [];

  constructor(count: number) {
    this.#free = count;
  }

  /** Rejects with the signal's reason if it aborts first. */
  async take(count: number, signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    if (this.#line.length === 0 && this.#free >= count) {
      this.#free -= count;
      return;
    }
    await new Promise<void>((resolve, reject) => {
      const leave = (): void => {
        this.#line = this.#line.filter((other) => other !== waiting);
        reject(signal!.reason);
        // Admit the waiters further back in the queue, which may need fewer slots.
        this.release(0);
      };
      const waiting = {
        count,
        go: () => {
          signal?.removeEventListener('abort', leave);
          resolve();
        },
      };
      this.#line.push(waiting);
      signal?.addEventListener('abort', leave, { once: true });
    });
  }

  release(count: number): void {
    this.#free += count;
    while (this.#line.length > 0 && this.#line[0]!.count <= this.#free) {
      const next = this.#line.shift()!;
      this.#free -= next.count;
      next.go();
    }
  }
}
