import { messageOf } from '../../base/errors.ts';
import { encodeBody } from '../codec.ts';
import { type Attachment, KuafuError } from '../contract.ts';
import { costOf, MESSAGE_BYTES_MAX, SendCredit } from '../core/credit.ts';
import { FRAME_KINDS } from '../core/frame.ts';
import { NUMBERS } from '../core/message-order.ts';
import type { CallMeter } from '../meter.ts';
import type { OutgoingFrame } from '../transport.ts';
import { byteLength } from '../transports/outbox.ts';
import type { SendThrottle, Waiter } from './send-throttle.ts';

/** Maximum total size of the messages that sends without `await` may queue. Callers that await each send queue nothing. */
export const QUEUED_BYTES_MAX = 2 * MESSAGE_BYTES_MAX;
const EMPTY_BODY = Buffer.alloc(0);
const DONE = Promise.resolve();

/** The connection on which an open stream sends its frames. */
export interface FrameSink {
  send(frame: OutgoingFrame): void;
  /** The connection's backpressure. A message needs both capacity here and credit (the reader's flow-control grant) on its stream. */
  readonly throttle: SendThrottle;
}

interface Message {
  body: Buffer;
  attachment: Attachment | undefined;
  costBytes: number;
}

/** A pending `send`. It holds its message until that is transmitted, and resolves once there is credit and capacity for the next message. */
interface PendingSend {
  message: Message | undefined;
  sinceMs: number;
  resolve: (() => void) | undefined;
  reject: ((error: unknown) => void) | undefined;
}

/**
 * The messages that one side of a stream sends.
 *
 *   unopened --open--> open --end--> ending --last message is sent--> ended
 *
 * A failure in any state is final. A call that the peer refused may be opened again, so sent messages are kept for replay until the peer has accepted
 * the call (`markAccepted`). They fill at most the first flow-control window.
 */
export class OutgoingMessages implements Waiter {
  readonly #callName: string;
  readonly #meter: CallMeter;
  readonly #nowMs: () => number;
  #wire: FrameSink | undefined;
  #id = 0;
  #flags = 0;
  #credit = new SendCredit(0);
  #count = 0;
  #queue: PendingSend[] = [];
  #queuedBytes = 0;
  #endState: 'no' | 'wanted' | 'ended' = 'no';
  #failure: unknown;
  #replayBuffer: Message[] | undefined;
  #onFlushed: (() => void) | undefined;

  /** `what`: name of the call, for error messages. `mayReopen`: keep sent messages until `markAccepted`. */
  constructor(options: { what: string; meter: CallMeter; nowMs: () => number; mayReopen: boolean }) {
    this.#callName = options.what;
    this.#meter = options.meter;
    this.#nowMs = options.nowMs;
    if (options.mayReopen) this.#replayBuffer = [];
  }

  /** Number of sent messages, wrapped around to fit the frames' `number` field. */
  get number(): number {
    return this.#count % NUMBERS;
  }

  open(wire: FrameSink, id: number, windowBytes: number, flags = 0): void {
    if (this.#failure !== undefined) return;
    this.#wire = wire;
    this.#id = id;
    this.#flags = flags;
    this.#credit = new SendCredit(windowBytes);
    this.#count = 0;
    if (this.#endState === 'ended') this.#endState = 'wanted';
    if (this.#replayBuffer && this.#replayBuffer.length > 0) {
      const replays = this.#replayBuffer.map((message) => ({ message, sinceMs: 0, resolve: undefined, reject: undefined }));
      for (const { costBytes } of this.#replayBuffer) this.#queuedBytes += costBytes;
      this.#queue = [...replays, ...this.#queue];
      this.#replayBuffer = [];
    }
    this.#flush();
  }

  /** Detaches the stream from its connection when the call is closed but may be opened again. */
  detach(): void {
    this.#wire?.throttle.leave(this);
    this.#wire = undefined;
  }

  /** Discards the replay buffer, because the peer has accepted the call. */
  markAccepted(): void {
    this.#replayBuffer = undefined;
  }

  get mayReopen(): boolean {
    return this.#replayBuffer !== undefined;
  }

  /** Sends or queues a message. Resolves when there is credit and capacity for the next one. */
  send(body: unknown, attachment?: Attachment): Promise<void> {
    if (this.#failure !== undefined) return handledRejection(this.#failure);
    if (this.#endState !== 'no') return Promise.reject(new KuafuError('InvalidRequest', `${this.#callName}: a message after the end`));
    let message: Message;
    try {
      message = this.#messageOf(body, attachment);
    } catch (error) {
      return Promise.reject(error);
    }
    if (this.#queue.length === 0 && this.#mayTransmit()) {
      this.#transmit(message);
      return this.#mayTransmit() ? DONE : this.#wait(undefined);
    }
    if (this.#queuedBytes > 0 && this.#queuedBytes + message.costBytes > QUEUED_BYTES_MAX) {
      const reason = `${this.#callName}: ${this.#queuedBytes} bytes of messages wait to be sent; await each send`;
      return Promise.reject(new KuafuError('Overloaded', reason));
    }
    this.#queuedBytes += message.costBytes;
    return this.#wait(message);
  }

  end(): void {
    if (this.#endState !== 'no' || this.#failure !== undefined) return;
    this.#endState = 'wanted';
    this.#maybeEnd();
  }

  /** A credit frame arrived. Returns a description of the error if it is invalid. */
  granted(totalBytes: unknown): string | undefined {
    const problem = this.#credit.grant(totalBytes);
    if (problem === undefined) this.#flush();
    return problem;
  }

  onCapacity(): void {
    this.#flush();
  }

  /** Resolves when everything has been sent; rejects if the stream fails before. */
  async flushed(): Promise<void> {
    if (this.#queuedBytes > 0 && this.#failure === undefined) {
      await new Promise<void>((resolve) => {
        this.#onFlushed = resolve;
      });
    }
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Sends nothing more, and fails all pending sends with this error. */
  fail(error: unknown): void {
    if (this.#failure !== undefined) return;
    this.#failure = error;
    const queue = this.#queue;
    this.#queue = [];
    this.#queuedBytes = 0;
    this.#replayBuffer = undefined;
    this.#wire?.throttle.leave(this);
    this.#wire = undefined;
    for (const pendingSend of queue) this.#settle(pendingSend, error);
    this.#onFlushed?.();
  }

  #messageOf(body: unknown, attachment: Attachment | undefined): Message {
    let encoded: Buffer;
    try {
      encoded = encodeBody(body);
    } catch (error) {
      throw new KuafuError('InvalidRequest', `${this.#callName}: the message cannot be encoded: ${messageOf(error)}`, { cause: error });
    }
    const attachmentBytes = byteLength(attachment);
    if (encoded.length + attachmentBytes > MESSAGE_BYTES_MAX) {
      const reason = `${this.#callName}: a message of ${encoded.length + attachmentBytes} bytes, the limit is ${MESSAGE_BYTES_MAX}`;
      throw new KuafuError('InvalidRequest', reason);
    }
    return { body: encoded, attachment, costBytes: costOf(encoded.length, attachmentBytes) };
  }

  #wait(message: Message | undefined): Promise<void> {
    this.#meter.creditWaiting++;
    const waiting = new Promise<void>((resolve, reject) => {
      this.#queue.push({ message, sinceMs: this.#nowMs(), resolve, reject });
    });
    this.#maybeWaitForCapacity();
    waiting.catch(() => {}); // not an unhandled rejection: the call itself reports the error too
    return waiting;
  }

  #mayTransmit(): boolean {
    return this.#wire !== undefined && this.#credit.leftBytes > 0 && this.#wire.throttle.open;
  }

  /** Registers to be woken when the connection has capacity. New credit needs no registration, because it arrives through `granted`. */
  #maybeWaitForCapacity(): void {
    if (this.#queue.length > 0 && this.#wire && this.#credit.leftBytes > 0) this.#wire.throttle.wait(this);
  }

  #transmit(message: Message): void {
    const { body, attachment, costBytes } = message;
    this.#credit.spend(costBytes);
    this.#replayBuffer?.push(message);
    this.#meter.sent(body.length + byteLength(attachment));
    this.#meter.messagesOut++;
    this.#wire!.send({ kind: FRAME_KINDS.data, flags: this.#flags, number: this.number, id: this.#id, body, attachment });
    this.#wire!.throttle.spend(costBytes);
    this.#count++;
  }

  #flush(): void {
    while (this.#queue.length > 0 && this.#mayTransmit()) {
      const pendingSend = this.#queue[0]!;
      if (pendingSend.message) {
        this.#queuedBytes -= pendingSend.message.costBytes;
        this.#transmit(pendingSend.message);
        pendingSend.message = undefined;
        if (!this.#mayTransmit() && pendingSend.resolve) break;
      }
      this.#queue.shift();
      this.#settle(pendingSend);
    }
    this.#maybeWaitForCapacity();
    if (this.#queuedBytes > 0) return;
    this.#onFlushed?.();
    this.#maybeEnd();
  }

  #maybeEnd(): void {
    if (this.#endState !== 'wanted' || !this.#wire || this.#queuedBytes > 0) return;
    this.#endState = 'ended';
    this.#wire.send({ kind: FRAME_KINDS.end, flags: this.#flags, number: this.number, id: this.#id, body: EMPTY_BODY });
  }

  #settle({ sinceMs, resolve, reject }: PendingSend, error?: unknown): void {
    if (!resolve || !reject) return;
    this.#meter.creditWaiting--;
    this.#meter.creditWaits++;
    this.#meter.creditWaitedMs += this.#nowMs() - sinceMs;
    if (error === undefined) resolve();
    else reject(error);
  }
}

function handledRejection(error: unknown): Promise<never> {
  const rejected = Promise.reject(error);
  rejected.catch(() => {});
  return rejected;
}
