import type { Socket } from 'node:net';
import type { FlowControl } from './flow.ts';
import { replyHeader } from './protocol.ts';
import { Writer } from './wire.ts';

/** Replies are sent at the end of a turn, or as soon as this much is buffered, so that a client that doesn't read is noticed early. */
const FLUSH_BYTES = 128 * 1024;

/** The outgoing side of a ZooKeeper client's connection: one write for all replies of an event-loop turn. It *stalls* if the client does not read. */
export class Outbox {
  readonly #socket: Socket;
  readonly #flow: FlowControl;
  readonly #writer = new Writer();
  #flushPlanned = false;
  #ended = false;
  /** How much of `socket.writableLength` was reported to the flow control. */
  #countedBytes = 0;
  #stalledAtMs: number | undefined;
  /** Size of the watch events since the stall began. */
  #eventBytes = 0;

  /** `drained` is called when a stall ends, because the client has read everything. */
  constructor(socket: Socket, flow: FlowControl, drained: () => void) {
    this.#socket = socket;
    this.#flow = flow;
    socket.on('drain', () => {
      this.#reportUnread();
      if (this.#stalledAtMs === undefined) return;
      this.#stalledAtMs = undefined;
      this.#eventBytes = 0;
      drained();
    });
  }

  /** Since when replies are withheld, because the client has too many unread bytes. */
  get stalledAtMs(): number | undefined {
    return this.#stalledAtMs;
  }

  packet(write: (writer: Writer) => void): void {
    this.#writer.begin();
    write(this.#writer);
    this.#writer.end();
    this.#scheduleFlush();
  }

  reply(xid: number, zxid: number, error: number, body: ((writer: Writer) => void) | undefined): void {
    this.#writer.begin();
    replyHeader(this.#writer, xid, zxid, error);
    body?.(this.#writer);
    this.#writer.end();
    this.#scheduleFlush();
  }

  /** Sends a watch event, even during a stall. @returns false if the client has too many unread events */
  event(packet: Buffer): boolean {
    this.#writer.raw(packet);
    this.#scheduleFlush();
    if (this.#stalledAtMs !== undefined) this.#eventBytes += packet.length;
    return this.#eventBytes <= this.#flow.bounds.eventBytesMax;
  }

  flush(): void {
    if (this.#ended || this.#writer.pending === 0) return;
    const pieces = this.#writer.take();
    if (pieces.length === 1) this.#socket.write(pieces[0]!);
    else {
      this.#socket.cork();
      for (const piece of pieces) this.#socket.write(piece);
      this.#socket.uncork();
    }
    this.#reportUnread();
    if (this.#socket.writableLength > this.#flow.unreadBytesMax) this.#stalledAtMs ??= performance.now();
  }

  /** Sends what was written, and accepts nothing more. */
  end(): void {
    this.flush();
    this.#ended = true;
    this.#flow.countUnread(-this.#countedBytes);
    this.#countedBytes = 0;
  }

  #scheduleFlush(): void {
    if (this.#writer.pending > FLUSH_BYTES) return this.flush();
    if (this.#flushPlanned) return;
    this.#flushPlanned = true;
    process.nextTick(() => {
      this.#flushPlanned = false;
      this.flush();
    });
  }

  #reportUnread(): void {
    if (this.#ended) return;
    const { writableLength } = this.#socket;
    this.#flow.countUnread(writableLength - this.#countedBytes);
    this.#countedBytes = writableLength;
  }
}
