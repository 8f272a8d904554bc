/**
 * Limits the memory for data that the connections of one server or client have queued but their peers have not read. Flow-control credit alone is not
 * enough, because a peer could grant a lot and then not read its socket.
 * A stream may send its next message while its connection has less than CONNECTION_UNSENT_BYTES_MAX queued, so it can exceed that by one message.
 * While all connections together have more than `bytesMax`, the limit is CONNECTION_UNSENT_BYTES_SHRUNK instead. Data below this smaller limit is
 * normally in transit, and does not count towards the total. So a connection with little queued data can always send, and none blocks another.
 */
export const UNSENT_BYTES_MAX = 256 * 1024 * 1024;
/** Bytes that a connection buffers beyond the kernel's. Twice the largest message, so that one can be sent while the next is created. */
export const CONNECTION_UNSENT_BYTES_MAX = 8 * 1024 * 1024;
export const CONNECTION_UNSENT_BYTES_SHRUNK = 64 * 1024;
/** If a peer leaves this much unread, its server starts no large replies and reads no more requests. Shrinks while the total exceeds `bytesMax`. */
export const UNREAD_BYTES_MAX = 64 * 1024 * 1024;
const UNREAD_BYTES_SHRUNK = 1024 * 1024;

export class UnsentBudget {
  readonly bytesMax: number;
  #bytes = 0;

  constructor(bytesMax: number = UNSENT_BYTES_MAX) {
    this.bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get full(): boolean {
    return this.#bytes >= this.bytesMax;
  }

  /** How much one connection may leave unread before its server stops serving it. */
  get unreadBytesMax(): number {
    return this.full ? UNREAD_BYTES_SHRUNK : UNREAD_BYTES_MAX;
  }

  /** Replaces a connection's share of the total, which was `before`. Returns its new share, to be passed as `before` next time. */
  count(before: number, unsentBytes: number): number {
    const share = Math.max(0, unsentBytes - CONNECTION_UNSENT_BYTES_SHRUNK);
    this.#bytes += share - before;
    return share;
  }

  hasCapacity(connectionUnsentBytes: number): boolean {
    return connectionUnsentBytes < (this.full ? CONNECTION_UNSENT_BYTES_SHRUNK : CONNECTION_UNSENT_BYTES_MAX);
  }
}
