/**
 * Limits the memory for ZooKeeper clients: their requests that are not answered yet (*held* bytes), and answers that they have not read (*unread*
 * bytes). If a client sends requests faster than the Raft group answers them, the server stops reading from it for a while, and TCP passes this
 * back-pressure on. A client that does not read gets no more answers. There are limits per connection, and for all connections together.
 * A request that is larger than one read from the socket is kept in pieces until it is complete. Space for the whole request is reserved before its
 * remaining pieces are read. Otherwise many such requests could each wait for the space that the others use, and none would ever be complete. A
 * connection with a reservation continues to be read, however full the memory is, and must complete the request within a time limit. Invariants:
 * 1. `heldBytes` is the total of unanswered and incomplete requests as counted by the connections; `unreadBytes` that of unread answers.
 * 2. Space for incomplete requests is only reserved while the total stays within `heldBytesAllMax`.
 * 3. Waiting connections are served in order.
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
  /** If all clients together have more unread bytes than this, each client's limit shrinks to `UNREAD_BYTES_SHRUNK`. */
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
  // Even a slow connection of 140 KB/s can receive this within `unreadMsMax`.
  unreadBytesMax: 4 * MIB,
  unreadBytesAllMax: 256 * MIB,
  unreadMsMax: 30_000,
  eventBytesMax: 32 * MIB,
};

const UNREAD_BYTES_SHRUNK = 64 * KIB;
/** Memory for an unanswered request besides its bytes. */
export const REQUEST_OVERHEAD_BYTES = 256;

/** A connection from which the server has stopped reading. */
export interface PausedConnection {
  /** Resumes reading if possible. @returns whether the connection can leave the queue of those that wait for memory */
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
    return this.#unreadBytes > unreadBytesAllMax ? Math.min(UNREAD_BYTES_SHRUNK, unreadBytesMax) : unreadBytesMax;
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
