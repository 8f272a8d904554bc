import { messageOf } from '../../base/errors.ts';
import { decodeBody } from '../codec.ts';
import { type Attachment, KuafuError, type StreamContext, type StreamMethod } from '../contract.ts';
import type { UnreadBudget } from '../core/credit.ts';
import { FRAME_KINDS, type Frame } from '../core/frame.ts';
import { replyFlagsOf } from '../core/priority.ts';
import { creditFrame } from '../streams/credit-frame.ts';
import { IncomingMessages, type StreamFault } from '../streams/incoming.ts';
import { type FrameSink, OutgoingMessages } from '../streams/outgoing.ts';
import { ServerCall, type ServerCallInit } from './call.ts';

/**
 * The server's side of one streaming RPC, also passed to the handler as its context. The handler reads the caller's messages from `incoming` and
 * writes with `send`. Flow control is by credit: each side may send only as many bytes as the other side has granted.
 */
export class ServerStream extends ServerCall implements StreamContext<unknown, unknown> {
  readonly incoming: IncomingMessages<unknown>;
  /** The stream's failure has been sent to the caller, but its handler has not ended yet. */
  errorSent = false;
  readonly #outgoing: OutgoingMessages;
  readonly #callName: string;

  constructor(
    init: ServerCallInit,
    options: {
      what: string;
      method: StreamMethod;
      unread: UnreadBudget;
      wire: FrameSink;
      /** Bytes that may be sent before the caller grants more credit. The caller announced this in its connection handshake (hello). */
      windowBytes: number;
      failed: (error: KuafuError) => void;
    },
  ) {
    super(init);
    const { id, clock, meter, flags } = init;
    const { what, method, unread, wire, windowBytes, failed } = options;
    this.#callName = what;
    this.#outgoing = new OutgoingMessages({ what, meter, nowMs: () => clock.monotonicMs(), mayReopen: false });
    this.#outgoing.open(wire, id, windowBytes, replyFlagsOf(flags));
    this.incoming = new IncomingMessages({
      what,
      schema: method.up,
      unread,
      meter,
      grant: (totalBytes) => wire.send(creditFrame(id, totalBytes)),
      invalid: (problem) => {
        const error = new KuafuError('InvalidRequest', `${what}: a message does not fit: ${problem}`);
        failed(error);
        return error;
      },
      left: () => {},
    });
    // The getter `signal` starts the deadline's timer lazily (see ServerCall). Start it now, for handlers that only wait for a message or credit.
    void this.signal;
  }

  /** How many messages the caller must have received before the reply. */
  get messagesSent(): number {
    return this.#outgoing.number;
  }

  /** A property instead of a method, because handlers destructure it from their context. */
  readonly send = (body: unknown, attachment?: Attachment): Promise<void> => this.#outgoing.send(body, attachment);

  /** Waits for the handler's reply, and for the messages that it sent without waiting. */
  async untilFlushed(replying: Promise<unknown>): Promise<unknown> {
    const value = await replying;
    await this.#outgoing.flushed();
    return value;
  }

  streamed(frame: Frame): StreamFault {
    if (frame.kind === FRAME_KINDS.data) return this.incoming.handleData(frame);
    if (frame.kind === FRAME_KINDS.end) return this.incoming.handleEnd(frame.number);
    try {
      return this.#outgoing.granted(decodeBody(frame.body));
    } catch (error) {
      return `credit that is no MessagePack: ${messageOf(error)}`;
    }
  }

  override abort(reason: KuafuError): void {
    super.abort(reason);
    this.#outgoing.fail(reason);
    this.incoming.close(reason);
  }

  override finish(): void {
    super.finish();
    this.#outgoing.fail(new KuafuError('Cancelled', `${this.#callName}: the call is over`));
    this.incoming.close();
  }
}
