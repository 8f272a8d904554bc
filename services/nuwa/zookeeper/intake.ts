import type { Socket } from 'node:net';
import type { DoorFlow, Waiting } from './flow.ts';
import { Packets } from './packets.ts';
import type { Turns } from './turns.ts';
import type { Reader } from './wire.ts';

/** Space is reserved only for incomplete requests larger than this. Smaller ones arrive with one or two reads from the socket. */
const SMALL_BYTES = 64 * 1024;

/** The incoming side of a connection, with its flow control (flow.ts). */
export class Intake implements Waiting {
  readonly #socket: Socket;
  readonly #flow: DoorFlow;
  readonly #turns: Turns;
  readonly #packets = new Packets();
  /** Space reserved for an incomplete packet, and since when. */
  #begunBytes = 0;
  #begunAtMs = 0;
  /** The amount that was last reported to the flow control. */
  #countedBytes = 0;
  #ended = false;

  constructor(socket: Socket, flow: DoorFlow, turns: Turns) {
    this.#socket = socket;
    this.#flow = flow;
    this.#turns = turns;
  }

  push(chunk: Buffer, nowMs: number): void {
    if (this.#packets.begun === 0) this.#begunAtMs = nowMs;
    this.#packets.push(chunk);
  }

  get word(): string | undefined {
    return this.#packets.word;
  }

  next(bytesMax: number, nowMs: number): Reader | undefined {
    const packet = this.#packets.next(bytesMax);
    if (packet) {
      this.#begunBytes = 0;
      this.#begunAtMs = nowMs;
    }
    return packet;
  }

  /** Whether the server has stopped reading from this connection, because of its own requests or those of all clients. */
  get waits(): boolean {
    return this.#socket.isPaused();
  }

  /** Whether a request has been incomplete for too long. */
  overdue(nowMs: number): boolean {
    return !this.waits && this.#packets.begun > 0 && nowMs - this.#begunAtMs > this.#flow.bounds.requestMsMax;
  }

  /** Whether complete requests are waiting to be processed. */
  get behind(): boolean {
    return this.#packets.untaken;
  }

  /** Whether one more request may be processed without exceeding the limits. */
  get mayAsk(): boolean {
    const { requestsMax, heldBytesMax } = this.#flow.bounds;
    return this.#turns.outstanding <= requestsMax && this.#turns.heldBytes <= heldBytesMax;
  }

  /** Call this after requests arrived. Stops reading if necessary. */
  maybeWait(): void {
    if (this.#ended) return;
    this.#count();
    if (this.#mayRead()) return;
    this.#socket.pause();
  }

  /** Call this after requests were answered. */
  answered(): void {
    if (this.#ended) return;
    this.#count();
    if (this.waits) this.maybeReadOn();
  }

  /** Pauses or resumes reading. Call this after the connection's time slice. */
  goOnOrWait(): void {
    if (this.waits) this.answered();
    else this.maybeWait();
  }

  maybeReadOn(): boolean {
    if (this.#ended || !this.waits) return true;
    if (!this.#mayRead()) return false;
    this.#begunAtMs = performance.now();
    this.#socket.resume();
    return true;
  }

  end(): void {
    this.#begunBytes = 0;
    this.#ended = true;
    this.#count();
    this.#flow.forget(this);
  }

  /**
   * Reserves space for an incomplete request. If the connection is held up by its own requests, it does not queue for space, because it would
   * block the others for as long as its own answers take.
   */
  #mayRead(): boolean {
    if (this.behind || !this.mayAsk) return false;
    if (this.#begunBytes > 0 || this.#takesRoom()) return true;
    this.#flow.wait(this);
    return false;
  }

  #takesRoom(): boolean {
    const { begun } = this.#packets;
    if (begun <= SMALL_BYTES) return !this.#flow.full;
    if (!this.#flow.fits(begun)) return false;
    this.#begunBytes = begun;
    this.#count();
    return true;
  }

  #count(): void {
    const bytes = this.#turns.heldBytes + this.#begunBytes + (this.behind && !this.#ended ? this.#packets.heldBytes : 0);
    const more = bytes - this.#countedBytes;
    this.#countedBytes = bytes;
    if (more !== 0) this.#flow.countHeld(more);
  }
}
