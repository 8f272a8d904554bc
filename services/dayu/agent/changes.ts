/** A condition variable for Dayu's agent: notifies waiters that an instance has changed. Each then checks its own condition again. */
export class Changes {
  readonly #listeners = new Set<() => void>();

  notify(): void {
    for (const check of [...this.#listeners]) check();
  }

  listen(check: () => void): () => void {
    this.#listeners.add(check);
    return () => this.#listeners.delete(check);
  }

  /**
   * Resolves with the first result of `check` that is not undefined, or with undefined after `withinMs`. `check` is called at once and after each
   * change, and may throw.
   */
  until<T>(check: () => T | undefined, { signal, withinMs }: { signal: AbortSignal; withinMs: number }): Promise<T | undefined> {
    return new Promise((resolve, reject) => {
      const finish = (settle: () => void): void => {
        stopListening();
        clearTimeout(timer);
        signal.removeEventListener('abort', abort);
        settle();
      };
      const abort = (): void => finish(() => reject(signal.reason));
      const recheck = (): void => {
        try {
          const found = check();
          if (found !== undefined) finish(() => resolve(found));
        } catch (error) {
          finish(() => reject(error));
        }
      };
      const stopListening = this.listen(recheck);
      const timer = setTimeout(() => finish(() => resolve(undefined)), withinMs);
      signal.addEventListener('abort', abort);
      if (signal.aborted) abort();
      else recheck();
    });
  }
}
