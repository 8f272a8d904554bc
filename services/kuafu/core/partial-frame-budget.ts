/**
 * Limits the memory for incomplete (partly received) frames of all connections of a server. Such a frame is not a call yet, so no other limit applies
 * to it, and its sender can claim 64 MiB with a header of 16 bytes.
 *
 * If the server requires authentication, connections that have not authenticated yet have a separate, smaller budget. Even thousands of them can only
 * fill that, so only their own frames are refused.
 *
 * Invariant: authenticated connections reserve at most `bytesMax`, and the others at most UNAUTHENTICATED_SHARE of it on top. Each reservation is
 * released once, when the frame is complete or dropped.
 */
export const PARTIAL_FRAME_BYTES_MAX = 512 * 1024 * 1024;

const UNAUTHENTICATED_SHARE = 1 / 8;

export class PartialFrameBudget {
  readonly bytesMax: number;
  #bytes = 0;
  #unauthenticatedBytes = 0;

  constructor(bytesMax: number = PARTIAL_FRAME_BYTES_MAX) {
    this.bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes + this.#unauthenticatedBytes;
  }

  /**
   * Whether this much can be reserved before the bytes have arrived. Above half of the limit, memory is only reserved as bytes arrive, so that
   * headers alone cannot claim the other half.
   */
  canReserveUpFront(bytes: number): boolean {
    return this.#bytes + bytes <= this.bytesMax / 2;
  }

  /** Returns false if there is no space; then nothing was reserved. */
  reserve(bytes: number, unauthenticated = false): boolean {
    if (unauthenticated) {
      if (this.#unauthenticatedBytes + bytes > this.bytesMax * UNAUTHENTICATED_SHARE) return false;
      this.#unauthenticatedBytes += bytes;
      return true;
    }
    if (this.#bytes + bytes > this.bytesMax) return false;
    this.#bytes += bytes;
    return true;
  }

  release(bytes: number, unauthenticated = false): void {
    if (unauthenticated) this.#unauthenticatedBytes -= bytes;
    else this.#bytes -= bytes;
  }
}
