import { messageOf } from '../../base/errors.ts';
import type { StreamMessage } from '../contract.ts';
import type { Side, SideEvents } from './side.ts';

/** One end of a stream between two proxies: the call on the client side, or the handler's context on the server side. */
export interface ByteStream {
  readonly messages: AsyncIterable<StreamMessage<unknown>>;
  /** Resolves when flow control (credit) allows the next chunk. */
  send(chunk: Buffer): Promise<void>;
  end(): void;
  break(reason: string): void;
}

/** `write` applies backpressure once this many sends are pending. One in transit keeps a fast stream busy; more would only use memory. */
const WAITING_MAX = 2;

/**
 * Adapts the stream between this host's RPC proxy and another host's to a `Side`, one of the two ends that a relay connects. Written bytes become
 * stream messages, and messages are read only as fast as the relay's other end can write them.
 */
export class StreamSide implements Side {
  readonly #stream: ByteStream;
  #pendingSends = 0;
  #isClosed = false;

  constructor(stream: ByteStream) {
    this.#stream = stream;
  }

  start(events: SideEvents): void {
    this.#read(events).catch((error) => {
      if (this.#isClosed) return;
      this.#isClosed = true;
      events.broken(messageOf(error));
    });
  }

  write(chunk: Buffer): Promise<void> | undefined {
    if (this.#isClosed) return undefined;
    this.#pendingSends++;
    const settled = (): void => {
      this.#pendingSends--;
    };
    // Errors are ignored here: if the stream fails, the reading loop reports the reason.
    const sent = this.#stream.send(chunk).then(settled, settled);
    return this.#pendingSends < WAITING_MAX ? undefined : sent;
  }

  end(): void {
    this.#stream.end();
  }

  break(reason: string): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#stream.break(reason);
  }

  async #read(events: SideEvents): Promise<void> {
    for await (const { attachment } of this.#stream.messages) {
      if (this.#isClosed) return;
      const drained = events.bytes(attachment);
      if (drained) await drained;
    }
    if (!this.#isClosed) events.ended();
  }
}
