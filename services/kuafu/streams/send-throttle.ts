import type { UnsentBudget } from '../core/unsent.ts';

/**
 * Backpressure for the streams of a connection. Besides flow-control credit there are two limits on sending: data that the peer has not read
 * (core/unsent.ts), and work in one turn of the event loop. Without the latter, a handler with much credit and a fast connection could starve
 * everything else. Streams that must wait are queued here until the peer has read, or until the next turn.
 */
/** Bytes that may be sent per turn: a few milliseconds of small messages. Large messages reach the limit on unread data first. */
const TURN_COST_MAX = 4 * 1024 * 1024;
/** Added to each message's size: sending one takes a few microseconds, like copying this many bytes. */
const MESSAGE_TURN_COST = 1024;

export interface Waiter {
  /** Called when there is capacity again, possibly only briefly. */
  onCapacity(): void;
}

export class SendThrottle {
  readonly #channel: { readonly unsentBytes: number };
  readonly #unsent: UnsentBudget;
  readonly #waiters = new Set<Waiter>();
  #turnCost = 0;
  #isResetScheduled = false;

  constructor(channel: { readonly unsentBytes: number }, unsent: UnsentBudget) {
    this.#channel = channel;
    this.#unsent = unsent;
  }

  get open(): boolean {
    return this.#turnCost < TURN_COST_MAX && this.#unsent.hasCapacity(this.#channel.unsentBytes);
  }

  /** Charges a sent message to the current turn. */
  spend(bytes: number): void {
    this.#turnCost += bytes + MESSAGE_TURN_COST;
    if (this.#isResetScheduled) return;
    this.#isResetScheduled = true;
    setImmediate(() => {
      this.#isResetScheduled = false;
      this.#turnCost = 0;
      this.flush();
    });
  }

  wait(waiter: Waiter): void {
    this.#waiters.add(waiter);
  }

  leave(waiter: Waiter): void {
    this.#waiters.delete(waiter);
  }

  /** Wakes waiters after the peer has read or a turn has ended. One that finds no capacity again goes to the back of the queue. */
  flush(): void {
    if (this.#waiters.size === 0) return;
    for (const waiter of [...this.#waiters]) {
      if (!this.open) return;
      this.#waiters.delete(waiter);
      waiter.onCapacity();
    }
  }
}
