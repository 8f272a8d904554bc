import type { ChunkError } from '../chunk-contract.ts';

/** Small appends can overtake large ones on a connection. An append that arrives out of order waits this long for the earlier ones. */
const GAP_WAIT_MS = 2_000;

/** Appends that arrived out of order and wait for the preceding bytes. */
export class EarlyAppends {
  #waiters: { offset: number; wake: (error?: ChunkError) => void }[] = [];

  /** Resolves when everything up to `offset` has been accepted; rejects with `gap()` if this takes too long or the caller gives up. */
  wait(offset: number, gap: () => ChunkError, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const finish = (error?: ChunkError): void => {
        clearTimeout(timer);
        signal?.removeEventListener('abort', refuse);
        this.#waiters = this.#waiters.filter((other) => other !== waiter);
        if (error) reject(error);
        else resolve();
      };
      const refuse = (): void => finish(gap());
      const timer = setTimeout(refuse, GAP_WAIT_MS);
      const waiter = { offset, wake: finish };
      this.#waiters.push(waiter);
      signal?.addEventListener('abort', refuse);
    });
  }

  /** Wakes appends that start at or below `accepted`. With `error`, rejects all of them, because no more bytes will arrive. */
  wake(accepted: number, error?: ChunkError): void {
    for (const waiter of this.#waiters) if (error || waiter.offset <= accepted) waiter.wake(error);
  }
}
