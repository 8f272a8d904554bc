/** Notifies waiters that something has changed. Each then checks its own condition again. */
export class Changes {
  readonly #listeners = new Set<() => void>();

  tell(): void {
    for (const look of [...this.#listeners]) look();
  }

  listen(look: () => void): () => void {
    this.#listeners.add(look);
    return () => this.#listeners.delete(look);
  }

  /**
   * Resolves with the first result of `check` that is not undefined. `check` is called at once and after each change, and may throw.
   *
   * @returns undefined if `withinMs` has passed.
   */
  until<T>(look: () => T | undefined, { signal, withinMs }: { signal: AbortSignal; withinMs: number }): Promise<T | undefined> {
    return new Promise((resolve, reject) => {
      const finish = (settle: () => void): void => {
        stopListening();
        clearTimeout(timer);
        signal.removeEventListener('abort', abort);
        settle();
      };
      const abort = (): void => finish(() => reject(signal.reason));
      const lookAgain = (): void => {
        try {
          const found = look();
          if (found !== undefined) finish(() => resolve(found));
        } catch (error) {
          finish(() => reject(error));
        }
      };
      const stopListening = this.listen(lookAgain);
      const timer = setTimeout(() => finish(() => resolve(undefined)), withinMs);
      signal.addEventListener('abort', abort);
      if (signal.aborted) abort();
      else lookAgain();
    });
  }
}
