import type { Socket } from 'node:net';
import type { FlowControl, PausedConnection } from './flow.ts';
import { Packets } from './packets.ts';
import type { RequestQueue } from './request-queue.ts';
import type { Reader } from './wire.ts';

/** Space is reserved only for incomplete requests larger than this. Smaller ones arrive with one or two reads from the socket. */
const SMALL_BYTES = 64 * 1024;

/**
 * The incoming side of a ZooKeeper client's connection: buffers packets, and applies backpressure. Unanswered and incomplete requests occupy memory
 * (their bytes are *held*), so the socket is paused at the limits of `FlowControl`. An admin command such as `ruok` is not a packet but four letters,
 * so `word` offers the next four bytes as text.
 */
export class Intake implements PausedConnection {
  readonly #socket: Socket;
  readonly #flow: FlowControl;
  readonly #requests: RequestQueue;
  readonly #packets = new Packets();
  /** Space reserved for an incomplete packet, and when that packet began. */
  #reservedBytes = 0;
  #partialSinceMs = 0;
  /** The number of bytes that were last reported to the flow control. */
  #countedBytes = 0;
  #ended = false;

  constructor(socket: Socket, flow: FlowControl, requests: RequestQueue) {
    this.#socket = socket;
    this.#flow = flow;
    this.#requests = requests;
  }

  push(chunk: Buffer, nowMs: number): void {
    if (this.#packets.partialBytes === 0) this.#partialSinceMs = nowMs;
    this.#packets.push(chunk);
  }

  get word(): string | undefined {
    return this.#packets.word;
  }

  next(bytesMax: number, nowMs: number): Reader | undefined {
    const packet = this.#packets.next(bytesMax);
    if (packet) {
      this.#reservedBytes = 0;
      this.#partialSinceMs = nowMs;
    }
    return packet;
  }

  /** Whether the server has stopped reading from this connection, because of the connection's own limits or those for all clients. */
  get paused(): boolean {
    return this.#socket.isPaused();
  }

  overdue(nowMs: number): boolean {
    return !this.paused && this.#packets.partialBytes > 0 && nowMs - this.#partialSinceMs > this.#flow.bounds.requestMsMax;
  }

  /** Whether complete requests are waiting to be processed. */
  get hasBacklog(): boolean {
    return this.#packets.mayHavePacket;
  }

  /** Whether one more request may be processed without exceeding the limits. */
  get withinLimits(): boolean {
    const { requestsMax, heldBytesMax } = this.#flow.bounds;
    return this.#requests.outstanding <= requestsMax && this.#requests.heldBytes <= heldBytesMax;
  }

  /** Call this after requests arrived. Stops reading if necessary. */
  maybePause(): void {
    if (this.#ended) return;
    this.#reportHeld();
    if (this.#mayRead()) return;
    this.#socket.pause();
  }

  /** Call this after requests were answered. */
  answered(): void {
    if (this.#ended) return;
    this.#reportHeld();
    if (this.paused) this.maybeResume();
  }

  /** Pauses or resumes reading. Call this after the connection's time slice. */
  resumeOrPause(): void {
    if (this.paused) this.answered();
    else this.maybePause();
  }

  maybeResume(): boolean {
    if (this.#ended || !this.paused) return true;
    if (!this.#mayRead()) return false;
    this.#partialSinceMs = performance.now();
    this.#socket.resume();
    return true;
  }

  end(): void {
    this.#reservedBytes = 0;
    this.#ended = true;
    this.#reportHeld();
    this.#flow.forget(this);
  }

  /**
   * Whether to go on reading; reserves space for an incomplete request. A connection that is at its own limits does not queue for space, because it
   * would block the other connections for as long as its own answers take.
   */
  #mayRead(): boolean {
    if (this.hasBacklog || !this.withinLimits) return false;
    if (this.#reservedBytes > 0 || this.#tryReserve()) return true;
    this.#flow.wait(this);
    return false;
  }

  #tryReserve(): boolean {
    const { partialBytes: packetBytes } = this.#packets;
    if (packetBytes <= SMALL_BYTES) return !this.#flow.full;
    if (!this.#flow.fits(packetBytes)) return false;
    this.#reservedBytes = packetBytes;
    this.#reportHeld();
    return true;
  }

  #reportHeld(): void {
    const bytes = this.#requests.heldBytes + this.#reservedBytes + (this.hasBacklog && !this.#ended ? this.#packets.heldBytes : 0);
    const addedBytes = bytes - this.#countedBytes;
    this.#countedBytes = bytes;
    if (addedBytes !== 0) this.#flow.countHeld(addedBytes);
  }
}
