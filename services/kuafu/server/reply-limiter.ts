import type { AnyMethod, KuafuError } from '../contract.ts';
import type { UnsentBudget } from '../core/unsent.ts';
import type { Channel } from '../transport.ts';

const RUNNING_MAX = 16;

interface Call {
  readonly signal: AbortSignal;
  readonly abortedWith: KuafuError | undefined;
}

/**
 * Limits concurrent replies with attachments (bulk bytes), because a caller could request thousands of large ones and read none. Only RUNNING_MAX
 * such handlers run at a time for one connection, and none starts while the connection has too much unread data (core/unsent.ts). The rest wait in
 * FIFO order. With replies of 4 MiB, the largest that Pangu returns, a connection uses at most 128 MiB.
 */
export class ReplyLimiter {
  readonly #channel: Channel;
  readonly #unsent: UnsentBudget;
  #running = 0;
  #waiting: (() => void)[] = [];

  constructor(channel: Channel, unsent: UnsentBudget) {
    this.#channel = channel;
    this.#unsent = unsent;
  }

  /** Runs the handler now, or when there is capacity. If its call ends first, the handler never starts. */
  run(method: AnyMethod, call: Call, handler: () => Promise<unknown>): Promise<unknown> {
    if (method.kind === 'stream' || !method.replyAttachment) return invoke(handler);
    if (this.#waiting.length === 0 && this.#hasCapacity) return this.#begin(handler);
    return new Promise((resolve, reject) => {
      const begin = (): void => resolve(this.#begin(handler));
      this.#waiting.push(begin);
      call.signal.addEventListener('abort', () => {
        this.#waiting = this.#waiting.filter((each) => each !== begin);
        reject(call.abortedWith);
      });
    });
  }

  /** Starts waiting handlers. Call it after the peer has read something, or a handler has ended. */
  flush(): void {
    while (this.#waiting.length > 0 && this.#hasCapacity) this.#waiting.shift()!();
  }

  get #hasCapacity(): boolean {
    return this.#running < RUNNING_MAX && this.#channel.unsentBytes < this.#unsent.unreadBytesMax;
  }

  #begin(handler: () => Promise<unknown>): Promise<unknown> {
    this.#running++;
    const replying = invoke(handler);
    const ended = (): void => {
      this.#running--;
      // Wait for the next turn of the event loop: by then the reply counts in the connection's unsent bytes.
      if (this.#waiting.length > 0) setImmediate(() => this.flush());
    };
    replying.then(ended, ended);
    return replying;
  }
}

/** Calls a handler and turns a synchronous throw into a rejection. */
function invoke(handler: () => Promise<unknown>): Promise<unknown> {
  try {
    return handler();
  } catch (error) {
    return Promise.reject(error);
  }
}
