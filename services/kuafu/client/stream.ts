import { messageOf } from '../../base/errors.ts';
import { decodeBody } from '../codec.ts';
import { type Attachment, KuafuError, type StreamCall, type StreamMessage, type StreamMethod } from '../contract.ts';
import type { UnreadBudget } from '../core/credit.ts';
import { FRAME_KINDS, type Frame } from '../core/frame.ts';
import type { CallMeter } from '../meter.ts';
import { creditFrame } from '../streams/credit-frame.ts';
import { IncomingMessages, type StreamFault } from '../streams/incoming.ts';
import { OutgoingMessages } from '../streams/outgoing.ts';
import { CallAttempt } from './call.ts';
import type { ClientConnection } from './connection.ts';

/**
 * The caller's side of a streaming RPC: the messages between its request and its reply. client.ts runs the call like a unary one, and retries it
 * until the server accepts it. Sent messages are kept until then, so that a retry can resend them. A sender may only send as many bytes as its
 * receiver has granted (credit-based flow control). `what` names the call in errors.
 */
export class ClientStream implements StreamCall<unknown, unknown, unknown> {
  readonly reply: Promise<unknown>;
  readonly outgoing: OutgoingMessages;
  readonly incoming: IncomingMessages<unknown>;
  readonly #what: string;
  readonly #canceller = new AbortController();
  readonly #callerSignal: AbortSignal | undefined;
  #attempt: StreamAttempt | undefined;
  #hasEnded = false;

  constructor(options: {
    what: string;
    method: StreamMethod;
    meter: CallMeter;
    unread: UnreadBudget;
    nowMs: () => number;
    signal: AbortSignal | undefined;
    /** Makes the call; resolves with its reply. */
    call: (stream: ClientStream) => Promise<unknown>;
  }) {
    const { what, method, meter, unread, nowMs, signal } = options;
    this.#what = what;
    this.outgoing = new OutgoingMessages({ what, meter, nowMs, mayReopen: true });
    this.incoming = new IncomingMessages({
      what,
      schema: method.down,
      unread,
      meter,
      grant: (totalBytes) => this.#attempt?.grant(totalBytes),
      invalid: (problem) => this.#giveUp(new KuafuError('Internal', `a message of ${what} does not fit: ${problem}`)),
      left: () => this.cancel(new Error('the caller left the iteration')),
    });
    this.#callerSignal = signal;
    signal?.addEventListener('abort', this.#onCallerAbort);
    if (signal?.aborted) this.#onCallerAbort();
    this.reply = options.call(this);
    this.reply.then(
      () => this.#ended(new KuafuError('Cancelled', `${what}: the handler has replied and takes no more messages`)),
      (error) => this.#ended(error),
    );
  }

  get signal(): AbortSignal {
    return this.#canceller.signal;
  }

  send(body: unknown, attachment?: Attachment): Promise<void> {
    return this.outgoing.send(body, attachment);
  }

  end(): void {
    this.outgoing.end();
  }

  cancel(reason: unknown = new Error('the caller cancelled')): void {
    if (this.#hasEnded || this.signal.aborted) return;
    this.#canceller.abort(reason);
    // Fail at once, whatever the call is waiting for.
    const error = new KuafuError('Cancelled', `${this.#what} was cancelled`, { cause: reason });
    this.outgoing.fail(error);
    this.incoming.close(error);
  }

  [Symbol.asyncIterator](): AsyncIterator<StreamMessage<unknown>, undefined> {
    return this.incoming;
  }

  /** Called when an attempt has sent the stream's request. Outgoing messages then use that attempt's connection. */
  opened(attempt: StreamAttempt, connection: ClientConnection, flags: number): void {
    this.#attempt = attempt;
    this.outgoing.open(connection, attempt.id, connection.windowBytes, flags);
  }

  readonly #onCallerAbort = (): void => this.cancel(this.#callerSignal!.reason);

  #giveUp(error: KuafuError): KuafuError {
    this.#attempt?.giveUp(error);
    this.incoming.close(error);
    return error;
  }

  #ended(error: unknown): void {
    this.#hasEnded = true;
    this.#attempt = undefined;
    this.#callerSignal?.removeEventListener('abort', this.#onCallerAbort);
    this.outgoing.fail(error);
    // Messages that arrived before the end can still be read, unless the caller ended the call.
    const timedOut = error instanceof KuafuError && error.code === 'DeadlineExceeded';
    this.incoming.close(this.incoming.ended ? undefined : error, { keep: !timedOut });
  }
}

/** One attempt to open a stream. `streamed` handles its data and credit frames, and returns any protocol violation, which closes the connection. */
export class StreamAttempt extends CallAttempt {
  readonly #stream: ClientStream;
  readonly #connection: ClientConnection;

  constructor(stream: ClientStream, options: ConstructorParameters<typeof CallAttempt>[0]) {
    super(options);
    this.#stream = stream;
    this.#connection = options.connection;
    stream.opened(this, options.connection, options.flags);
  }

  streamed(frame: Frame): string | undefined {
    const { outgoing, incoming } = this.#stream;
    outgoing.markAccepted();
    if (frame.kind === FRAME_KINDS.data) return this.#settleFault(incoming.handleData(frame));
    try {
      return outgoing.granted(decodeBody(frame.body));
    } catch (error) {
      return `credit that is no MessagePack: ${messageOf(error)}`;
    }
  }

  grant(totalBytes: number): void {
    this.#connection.send(creditFrame(this.id, totalBytes));
  }

  override onReply(frame: Frame): void {
    const fault = this.#stream.incoming.handleEnd(frame.number);
    if (fault === undefined) return super.onReply(frame);
    this.giveUp(typeof fault === 'string' ? new KuafuError('Unavailable', fault) : fault);
  }

  override onFailure(frame: Frame): void {
    this.#stream.outgoing.detach();
    super.onFailure(frame);
  }

  #settleFault(fault: StreamFault): string | undefined {
    if (fault instanceof KuafuError) this.giveUp(fault);
    return typeof fault === 'string' ? fault : undefined;
  }
}
