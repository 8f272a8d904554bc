/**
 * The read-ahead window of a sequential reader. A slow consumer needs little data in memory. One that waits for data needs more parallel requests to
 * several servers, and larger ones, because each call has a fixed cost. So the window starts small and doubles each time the reader had to wait, up
 * to a limit. A piece, the size of one request, is a quarter of the window.
 *
 * Invariant: BYTES_MIN <= bytes <= BYTES_MAX, PIECE_BYTES_MIN <= pieceBytes <= BYTES_MAX / 4.
 */
const PIECE_BYTES_MIN = 1024 * 1024;
const BYTES_MIN = 2 * PIECE_BYTES_MIN;
/** Enough for three servers and a network with a round trip of 10 ms at 1 GB/s. */
const BYTES_MAX = 16 * PIECE_BYTES_MIN;
/** After this many pieces that arrived in time, the window is halved. */
const SHRINK_AFTER_PIECES = 64;

export class ReadWindow {
  #bytes = BYTES_MIN;
  #timelyPieces = 0;

  get bytes(): number {
    return this.#bytes;
  }

  /** A power of two. Pieces start and end at multiples of it. */
  get pieceBytes(): number {
    return Math.max(PIECE_BYTES_MIN, this.#bytes / 4);
  }

  /** Adapts the window each time the consumer needs a piece. `late`: the piece has not arrived yet. */
  adapt(late: boolean): void {
    if (late) {
      this.#bytes = Math.min(BYTES_MAX, this.#bytes * 2);
      this.#timelyPieces = 0;
    } else if (++this.#timelyPieces >= SHRINK_AFTER_PIECES) {
      this.#bytes = Math.max(BYTES_MIN, this.#bytes / 2);
      this.#timelyPieces = 0;
    }
  }
}
