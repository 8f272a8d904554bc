/**
 * Limits the memory for ZooKeeper clients: requests without an answer, and answers that the client has not read. If a client sends requests
 * faster than the group answers them, the server stops reading from it for a while. A client that does not read gets no more answers. TCP passes
 * this back-pressure on. There are limits per connection, so that one client cannot use up everything, and limits for all of them together.
 *
 * A request that is larger than one read from the socket is kept in pieces until it is complete. Space for the whole request is reserved before
 * its remaining pieces are read. Otherwise many such requests could each wait for the space that the others use, and none would ever be complete.
 * A connection with a reservation continues to be read, however full the memory is, and must complete the request within a time limit, so that
 * the space becomes free again.
 *
 * Invariants:
 *   1. `heldBytes` is the total of unanswered and incomplete requests as counted by the connections; `unreadBytes` that of unread answers.
 *   2. space for incomplete requests is only reserved while the total stays within `heldBytesAllMax`.
 *   3. waiting connections are served in order.
 */
export interface FlowBounds {
  /** Unanswered requests per connection: number and total size. Beyond either, the server stops reading from it. */
  readonly requestsMax: number;
  readonly heldBytesMax: number;
  /** Total size of the requests of all connections. Beyond it, the server only reads from connections with an incomplete request. */
  readonly heldBytesAllMax: number;
  /** An incomplete request must be completed within this time. */
  readonly requestMsMax: number;
  /** If a client has more than this many unread bytes, it gets no more answers until it has read all of them. */
  readonly unreadBytesMax: number;
  /** If all clients together have more than this, each client may only have a few unread bytes. */
  readonly unreadBytesAllMax: number;
  /** A client that gets no more answers must read the existing ones within this time, or is disconnected. */
  readonly unreadMsMax: number;
  /** Watch events are sent even if the client does not read. Beyond this many bytes it is disconnected. */
  readonly eventBytesMax: number;
}

const KIB = 1024;
const MIB = 1024 * KIB;

const FLOW_BOUNDS: FlowBounds = {
  requestsMax: 4_096,
  heldBytesMax: 8 * MIB,
  heldBytesAllMax: 256 * MIB,
  requestMsMax: 30_000,
  // A slow connection of 140 KB/s can receive this within the time limit.
  unreadBytesMax: 4 * MIB,
  unreadBytesAllMax: 256 * MIB,
  unreadMsMax: 30_000,
  eventBytesMax: 32 * MIB,
};

/** Unread bytes per client when the total limit is exceeded. */
const FEW_BYTES = 64 * KIB;
/** Memory for an unanswered request besides its bytes. */
export const REQUEST_OVERHEAD_BYTES = 256;

/** A connection from which the server has stopped reading. */
export interface PausedConnection {
  /** Continues to read if possible. @returns whether it no longer needs to wait here */
  maybeResume(): boolean;
}

export class FlowControl {
  readonly bounds: FlowBounds;
  #heldBytes = 0;
  #unreadBytes = 0;
  readonly #waiting = new Set<PausedConnection>();

  constructor(bounds: Partial<FlowBounds> = {}) {
    this.bounds = { ...FLOW_BOUNDS, ...bounds };
  }

  get heldBytes(): number {
    return this.#heldBytes;
  }

  get unreadBytes(): number {
    return this.#unreadBytes;
  }

  get full(): boolean {
    return this.#heldBytes >= this.bounds.heldBytesAllMax;
  }

  /** Whether there is space for a request of this size. A request larger than the limit is accepted if it is the only one. */
  fits(bytes: number): boolean {
    return this.#heldBytes === 0 || this.#heldBytes + bytes <= this.bounds.heldBytesAllMax;
  }

  /** How many unread bytes a client may have. */
  get unreadBytesMax(): number {
    const { unreadBytesMax, unreadBytesAllMax } = this.bounds;
    return this.#unreadBytes > unreadBytesAllMax ? Math.min(FEW_BYTES, unreadBytesMax) : unreadBytesMax;
  }

  countHeld(bytes: number): void {
    this.#heldBytes += bytes;
    if (bytes < 0 && this.#waiting.size > 0 && !this.full) this.#wake();
  }

  countUnread(bytes: number): void {
    this.#unreadBytes += bytes;
  }

  wait(connection: PausedConnection): void {
    this.#waiting.add(connection);
  }

  forget(connection: PausedConnection): void {
    this.#waiting.delete(connection);
  }

  #wake(): void {
    for (const connection of this.#waiting) {
      if (!connection.maybeResume()) return;
      this.#waiting.delete(connection);
    }
  }
}
