import { REQUESTS_AHEAD_MAX } from '../contract.ts';
import type { RequestId } from '../core/tree/command.ts';

/**
 * Assigns request numbers to the writes of a session, by which servers deduplicate retries. Servers keep only a limited number of replies, so the
 * highest number stays within that limit of the lowest unanswered one.
 */
export class RequestWindow {
  readonly #session: string;
  #next = 1;
  /** Unanswered request numbers, in ascending order. The lowest is sent as `settled`: the servers may forget the replies below it. */
  readonly #open = new Set<number>();
  #waiting: (() => void)[] = [];

  constructor(session: string) {
    this.#session = session;
  }

  /** Runs `call` with a new request number, which is never used again, whatever the result. */
  async run<T>(call: (id: RequestId) => Promise<T>): Promise<T> {
    while (this.#next - this.#lowest() >= REQUESTS_AHEAD_MAX) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    const request = this.#next++;
    this.#open.add(request);
    try {
      return await call({ session: this.#session, request, settled: this.#lowest() });
    } finally {
      this.#open.delete(request);
      const waiting = this.#waiting;
      this.#waiting = [];
      for (const wake of waiting) wake();
    }
  }

  #lowest(): number {
    for (const request of this.#open) return request;
    return this.#next;
  }
}
