import type { NuwaEvent } from './contract.ts';
import { WatchIndex } from './core/watch-index.ts';

/** The long polls of Nuwa's watching clients that wait on this server for a change at their path. */
export class Watchers {
  readonly #index = new WatchIndex<(unchangedTo: number) => void>();
  readonly #wakes = new Set<(unchangedTo: number) => void>();
  #closed = false;

  get size(): number {
    return this.#wakes.size;
  }

  /**
   * Resolves at the next change at the path, after `waitMs`, when the signal aborts, or when the server closes. Returns the revision up to which
   * nothing has changed at the path: Infinity if there was no change at all, 0 if unknown.
   */
  wait(path: string, recursive: boolean, waitMs: number, signal: AbortSignal): Promise<number> {
    if (this.#closed || signal.aborted) return Promise.resolve(0);
    return new Promise((resolve) => {
      const abort = (): void => wake(0);
      const wake = (unchangedTo: number): void => {
        clearTimeout(timer);
        signal.removeEventListener('abort', abort);
        this.#wakes.delete(wake);
        remove();
        resolve(unchangedTo);
      };
      const timer = setTimeout(() => wake(Number.POSITIVE_INFINITY), waitMs);
      const remove = this.#index.add(path, recursive ? 'below' : 'node', wake);
      this.#wakes.add(wake);
      signal.addEventListener('abort', abort);
    });
  }

  /** Wakes each matching poll once. The poll then reads all its events itself. */
  notify(events: readonly NuwaEvent[]): void {
    for (const event of events) for (const { watcher: wake } of this.#index.matching(event)) wake(event.revision - 1);
  }

  /** Wakes all polls, so that each checks its state. */
  wakeAll(): void {
    for (const wake of [...this.#wakes]) wake(0);
  }

  close(): void {
    this.#closed = true;
    this.wakeAll();
  }
}
