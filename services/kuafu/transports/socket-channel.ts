import type { Socket } from 'node:net';
import { recycleCallbackOf } from '../buffers.ts';
import type { Frame, FrameLimits } from '../core/frame.ts';
import { UNREAD_BYTES_MAX, type UnsentBudget } from '../core/unsent.ts';
import { WaitingFrames } from '../core/waiting-frames.ts';
import { totals } from '../meter.ts';
import type { Channel, ChannelAccounts, ChannelEvents, Detour, OutgoingFrame } from '../transport.ts';
import type { FrameReader } from './frame-reader.ts';
import { byteLength, Outbox } from './outbox.ts';

/**
 * Above this many unsent bytes, frames with large attachments or low priority wait. Enough to fill a fast connection, and little enough that waiting
 * frames can still be cancelled.
 */
const CONGESTED_BYTES = 1024 * 1024;
/**
 * This much queued data (about sixty small calls) is written at once, not at the end of the event-loop turn, so the peer can start on it while the
 * turn continues here. The extra write costs little. With 512 parallel calls and a CPU for each end, this almost doubles the throughput.
 */
const EAGER_BYTES = 8 * 1024;
/** Frames with smaller attachments never wait. */
const LARGE_BYTES = 64 * 1024;
/** How long a closed connection may take to send its last bytes. */
const LINGER_MS = 1_000;

/** Sends and receives frames over one socket, whose bytes arrive through `reader`. */
export class SocketChannel implements Channel {
  readonly peer: string;
  readonly #socket: Socket;
  readonly #reader: FrameReader;
  readonly #outbox = new Outbox();
  readonly binding: Uint8Array | undefined;
  /** Set by the transport if the channel goes through a proxy. */
  detour: Detour | undefined;
  /** Frames held back while the connection is congested. */
  readonly #waiting = new WaitingFrames<OutgoingFrame>();
  /**
   * Servers stop reading while the peer does not read; otherwise a peer that only sends requests could fill the server's memory. Clients do
   * not pause: if both sides did, each could wait for the other.
   */
  readonly #pauses: boolean;
  #flushQueued = false;
  /** `close` was called while frames are still waiting. */
  #closing = false;
  #closedReason: string | undefined;
  #events: ChannelEvents | undefined;
  #framesBeforeStart: Frame[] = [];
  #unsent: UnsentBudget | undefined;
  /** Bytes that this channel has charged to the budget for unsent data. */
  #chargedBytes = 0;

  constructor(socket: Socket, reader: FrameReader, peer: string, { pauses, binding }: { pauses: boolean; binding?: Uint8Array }) {
    this.#pauses = pauses;
    this.binding = binding;
    this.#socket = socket;
    this.#reader = reader;
    this.peer = peer;
    reader.start(
      (frame) => {
        if (this.#closedReason !== undefined) return;
        if (this.#events) this.#events.frame(frame);
        else this.#framesBeforeStart.push({ ...frame, body: Buffer.from(frame.body) });
      },
      (problem) => {
        if (this.#closedReason !== undefined) return;
        if (this.#events) this.#events.onProtocolViolation(problem);
        else this.close(problem);
      },
      (header, cause) => {
        if (this.#closedReason === undefined) this.#events?.onFrameDropped?.(header, cause);
      },
    );
    socket.on('drain', this.#drained);
    socket.on('error', (error) => this.#handleClosed(error.message));
    // A peer that has ended its side does not read either: there are no half-open connections.
    socket.on('end', () =>
      this.#handleClosed(reader.atBoundary ? 'the peer closed the connection' : 'the connection ended within a frame'),
    );
    socket.on('close', () => this.#handleClosed('the connection is closed'));
  }

  get receivedBytes(): number {
    return this.#reader.receivedBytes;
  }

  get unsentBytes(): number {
    return this.#socket.writableLength + this.#outbox.bytes + this.#waiting.bytes;
  }

  get partialFrameNumber(): number {
    return this.#socket.isPaused() ? 0 : this.#reader.partialFrameNumber;
  }

  start(events: ChannelEvents, accounts?: ChannelAccounts): void {
    this.#events = events;
    this.#reader.budget = accounts?.partialFrames;
    this.#unsent = accounts?.unsent;
    const early = this.#framesBeforeStart;
    this.#framesBeforeStart = [];
    for (const frame of early) if (this.#closedReason === undefined) events.frame(frame);
    if (this.#closedReason !== undefined) events.onClose(this.#closedReason);
  }

  setLimits(limits: FrameLimits): void {
    this.#reader.limits = limits;
  }

  send(frame: OutgoingFrame): void {
    if (this.#closing || this.#closedReason !== undefined) return;
    if (this.#congested()) {
      const attachmentBytes = byteLength(frame.attachment);
      if (this.#waiting.mustWait(frame, attachmentBytes >= LARGE_BYTES)) {
        this.#waiting.push(frame, frame.body.length + attachmentBytes);
        this.#chargeBudget();
        if (this.#pauses) this.#maybePause();
        return;
      }
    }
    this.#outbox.push(frame);
    if (this.#outbox.bytes >= EAGER_BYTES && this.#socket.writableLength === 0) this.#write();
    if (this.#flushQueued) return;
    this.#flushQueued = true;
    // After all pending promise callbacks, so that calls made and answered in this turn share a write.
    process.nextTick(this.#flush);
  }

  withdraw(id: number): boolean {
    return this.#waiting.withdraw(id);
  }

  close(reason?: string): void {
    if (this.#closedReason !== undefined) return;
    if (reason === undefined) {
      this.#closing = true;
      this.#flush();
    } else {
      this.#write();
      this.#handleClosed(reason);
    }
  }

  setReferenced(referenced: boolean): void {
    if (referenced) this.#socket.ref();
    else this.#socket.unref();
  }

  readonly #flush = (): void => {
    this.#flushQueued = false;
    if (this.#closedReason !== undefined) return;
    this.#write();
    while (this.#waiting.size > 0 && this.#socket.writableLength <= CONGESTED_BYTES) {
      this.#outbox.push(this.#waiting.shift()!);
      this.#write();
    }
    if (this.#closing && this.#waiting.size === 0) return this.#handleClosed('closed here');
    this.#chargeBudget();
    if (this.#pauses) this.#maybePause();
  };

  readonly #drained = (): void => {
    this.#flush();
    this.#events?.onDrain?.();
  };

  #maybePause(): void {
    const unreadBytes = this.#socket.writableLength + this.#waiting.bytes;
    const unreadBytesMax = this.#unsent?.unreadBytesMax ?? UNREAD_BYTES_MAX;
    if (unreadBytes > unreadBytesMax) this.#socket.pause();
    else if (this.#socket.isPaused() && unreadBytes <= unreadBytesMax / 2) this.#socket.resume();
  }

  #chargeBudget(): void {
    if (this.#unsent) this.#chargedBytes = this.#unsent.count(this.#chargedBytes, this.unsentBytes);
  }

  #congested(): boolean {
    return this.#waiting.size > 0 || this.#socket.writableLength + this.#outbox.bytes > CONGESTED_BYTES;
  }

  #write(): void {
    totals.bytesOut += this.#outbox.bytes;
    const pieces = this.#outbox.take();
    if (pieces.length === 0 || !this.#socket.writable) return;
    if (pieces.length === 1) {
      this.#socket.write(pieces[0]!, recycleCallbackOf(pieces[0]!));
      return;
    }
    this.#socket.cork();
    for (const piece of pieces) this.#socket.write(piece, recycleCallbackOf(piece));
    this.#socket.uncork();
  }

  #handleClosed(reason: string): void {
    if (this.#closedReason !== undefined) return;
    this.#closedReason = reason;
    this.#waiting.clear();
    this.#reader.stop();
    if (this.#unsent) this.#chargedBytes = this.#unsent.count(this.#chargedBytes, 0);
    // Let the last bytes be sent and the peer close too. Destroying a socket with unread bytes would reset the connection and lose them.
    this.#socket.end();
    this.#socket.resume();
    const linger = setTimeout(() => this.#socket.destroy(), LINGER_MS).unref();
    this.#socket.once('close', () => clearTimeout(linger));
    this.#events?.onClose(reason);
  }
}
