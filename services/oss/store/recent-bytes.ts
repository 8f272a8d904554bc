import type { Extent } from '../store-contract.ts';

const BYTES_MAX = 32 * 1024 * 1024;
/** Size limit of one entry. Larger entries would evict too many small ones. */
const PIECE_BYTES_MAX = 64 * 1024;

/** LRU cache of small objects' bytes, by extent (range of a Pangu file). Stored bytes never change, so entries need no invalidation. */
export class RecentBytes {
  /** The most recently used entry is last. */
  readonly #pieces = new Map<string, Buffer>();
  #bytes = 0;

  get(extent: Extent): Buffer | undefined {
    const key = keyOf(extent);
    const piece = this.#pieces.get(key);
    if (!piece) return undefined;
    this.#pieces.delete(key);
    this.#pieces.set(key, piece);
    return piece;
  }

  /** Copies the bytes, because they may be a part of a much larger buffer. */
  keep(extent: Extent, bytes: Uint8Array): void {
    const key = keyOf(extent);
    if (bytes.length > PIECE_BYTES_MAX || this.#pieces.has(key)) return;
    this.#pieces.set(key, Buffer.from(bytes));
    this.#bytes += bytes.length;
    for (const [oldest, piece] of this.#pieces) {
      if (this.#bytes <= BYTES_MAX) return;
      this.#pieces.delete(oldest);
      this.#bytes -= piece.length;
    }
  }
}

const keyOf = ([file, offset, length]: Extent): string => `${file} ${offset} ${length}`;
