import type { z } from 'zod';
import { messageOf } from '../../base/errors.ts';
import { decodeBody } from '../codec.ts';
import { KuafuError, type StreamMessage } from '../contract.ts';
import { costOf, MESSAGE_BYTES_MAX, ReadWindow, type UnreadBudget } from '../core/credit.ts';
import type { Frame } from '../core/frame.ts';
import { MessageOrder } from '../core/message-order.ts';
import type { CallMeter } from '../meter.ts';
import { parseWith } from '../schema.ts';

/** A problem with a frame. A string is a protocol violation, which closes the connection; an error only ends the stream. */
export type StreamFault = string | KuafuError | undefined;

/** The array of buffered messages is compacted when the reader has taken this many from its start. */
const TAKEN_MAX = 1_024;

interface PendingRead<T> {
  resolve(result: IteratorResult<StreamMessage<T>, undefined>): void;
  reject(error: unknown): void;
}

interface BufferedMessage {
  body: Buffer;
  attachment: Buffer;
  costBytes: number;
}

/**
 * The messages that one side of a stream receives, as an iterator. They are buffered encoded and decoded when they are read, because decoded ones can
 * be many times as large, and credit counts encoded bytes. By its number, a message is `next`, a duplicate (`again`), after a `gap`, or after the end
 * (`late`).
 *
 *   open --end--> ended       remaining messages can be read, then the iteration ends
 *        --fail--> failed     the iteration throws, at once or after the remaining messages
 *        --leave--> left      the reader has stopped: further messages are dropped
 */
export class IncomingMessages<T> implements AsyncIterableIterator<StreamMessage<T>, undefined> {
  readonly #callName: string;
  readonly #schema: z.ZodType;
  readonly #unread: UnreadBudget;
  readonly #meter: CallMeter;
  readonly #window: ReadWindow;
  readonly #order = new MessageOrder();
  readonly #grant: (totalBytes: number) => void;
  readonly #invalid: (problem: string) => KuafuError;
  readonly #onLeft: () => void;
  #arrived: (BufferedMessage | undefined)[] = [];
  /** Index of the first message in `#arrived` that was not taken. This is cheaper than shifting the array each time. */
  #first = 0;
  #waiting: PendingRead<T>[] = [];
  #isClosed = false;
  #readerLeft = false;
  #failure: unknown;

  constructor(options: {
    /** The name of the call, for error messages. */
    what: string;
    schema: z.ZodType;
    unread: UnreadBudget;
    meter: CallMeter;
    /** Tells the writer how many bytes it may have sent in total (flow-control credit). */
    grant: (totalBytes: number) => void;
    /** Called for an invalid message. Ends the stream; the reader gets the returned error. */
    invalid: (problem: string) => KuafuError;
    /** Called if the reader stops iterating before the end. */
    left: () => void;
  }) {
    this.#callName = options.what;
    this.#schema = options.schema;
    this.#unread = options.unread;
    this.#meter = options.meter;
    this.#window = new ReadWindow(options.unread);
    this.#grant = options.grant;
    this.#invalid = options.invalid;
    this.#onLeft = options.left;
  }

  /** All messages and the end have arrived. */
  get ended(): boolean {
    return this.#order.ended;
  }

  handleData({ number, body, attachment }: Frame): StreamFault {
    const bytes = body.length + attachment.length;
    if (bytes > MESSAGE_BYTES_MAX) return `a message of ${bytes} bytes, the limit is ${MESSAGE_BYTES_MAX}`;
    if (this.#isClosed) return undefined;
    const order = this.#order.stepData(number);
    if (order === 'again') return undefined;
    if (order === 'late') return 'data after the end of the stream';
    if (order === 'gap') return this.#lossError();
    const costBytes = costOf(body.length, attachment.length);
    const problem = this.#window.arrived(costBytes);
    if (problem !== undefined) return problem;
    this.#meter.received(bytes);
    this.#meter.messagesIn++;
    if (this.#readerLeft) return undefined;
    if (this.#unread.bytes > 2 * this.#unread.bytesMax) {
      // Not `Overloaded`, which would mean that the call never ran.
      return new KuafuError('Unavailable', `${this.#callName}: ${this.#unread.bytes} bytes of messages are unread here`);
    }
    const waiting = this.#waiting.shift();
    if (waiting) this.#take({ body, attachment, costBytes }, waiting);
    else this.#arrived.push({ body: Buffer.from(body), attachment, costBytes }); // copy: the frame's body is only valid during this call
    return undefined;
  }

  /** Handles the end frame. `number` is the count of messages that the writer has sent. */
  handleEnd(number: number): StreamFault {
    if (this.#isClosed) return undefined;
    const order = this.#order.stepEnd(number);
    if (order === 'late') return 'the end frame has the wrong message count';
    if (order === 'gap') return this.#lossError();
    if (order === 'next') for (const waiting of this.#waiting.splice(0)) waiting.resolve({ done: true, value: undefined });
    return undefined;
  }

  /** Nothing more will arrive. `keep`: messages that have arrived can still be read. Without an error, the iteration ends normally. */
  close(error?: unknown, { keep = false }: { keep?: boolean } = {}): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#failure = error;
    this.#window.close();
    if (!keep) this.#drop();
    for (const waiting of this.#waiting.splice(0)) {
      if (error === undefined) waiting.resolve({ done: true, value: undefined });
      else waiting.reject(error);
    }
  }

  next(): Promise<IteratorResult<StreamMessage<T>, undefined>> {
    return new Promise((resolve, reject) => {
      const waiting: PendingRead<T> = { resolve, reject };
      const arrived = this.#arrived[this.#first];
      if (arrived) {
        this.#arrived[this.#first++] = undefined;
        if (this.#first === this.#arrived.length) this.#drop();
        else if (this.#first === TAKEN_MAX) {
          this.#arrived.splice(0, TAKEN_MAX);
          this.#first = 0;
        }
        this.#take(arrived, waiting);
      } else if (this.#readerLeft) resolve({ done: true, value: undefined });
      else if (this.#isClosed && this.#failure !== undefined) {
        // The error is thrown once, as by a generator. After that the iteration has ended.
        this.#readerLeft = true;
        reject(this.#failure);
      } else if (this.#isClosed || this.#order.ended) resolve({ done: true, value: undefined });
      else this.#waiting.push(waiting);
    });
  }

  return(): Promise<IteratorResult<StreamMessage<T>, undefined>> {
    if (!this.#readerLeft) {
      this.#readerLeft = true;
      this.#drop();
      this.#window.close();
      for (const waiting of this.#waiting.splice(0)) waiting.resolve({ done: true, value: undefined });
      if (!this.#isClosed) this.#onLeft();
    }
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #take({ body, attachment, costBytes }: BufferedMessage, waiting: PendingRead<T>): void {
    let problem: string | undefined;
    let value: unknown;
    try {
      const parsed = parseWith(this.#schema, decodeBody(body));
      if (parsed.problem) problem = parsed.problem.text;
      else value = parsed.value;
    } catch (error) {
      problem = messageOf(error);
    }
    if (problem !== undefined) return waiting.reject(this.#invalid(problem));
    const totalBytes = this.#window.taken(costBytes);
    if (totalBytes !== undefined && !this.#order.ended) this.#grant(totalBytes);
    waiting.resolve({ done: false, value: { body: value as T, attachment } });
  }

  #drop(): void {
    this.#arrived = [];
    this.#first = 0;
  }

  #lossError(): KuafuError {
    return new KuafuError('Unavailable', `${this.#callName}: messages were lost on the way`);
  }
}
