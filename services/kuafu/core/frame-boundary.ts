import { FRAME_BYTES_MAX, HEADER_BYTES } from './frame.ts';

const LENGTH_BYTES = 4;

/**
 * Finds frame boundaries in a byte stream by reading only each frame's four-byte length; nothing is stored, copied or decoded. At a boundary, a proxy
 * can insert its own go-away frame before it closes.
 */
export class FrameBoundary {
  /** Remaining bytes of the current frame, if its length is known. */
  #leftBytes = 0;
  /** The length prefix read so far, if it is split across chunks. */
  #length = 0;
  #lengthFilled = 0;
  #isInvalid = false;

  /** True if the bytes given to `pass` so far end at a frame boundary. */
  get reached(): boolean {
    return !this.#isInvalid && this.#leftBytes === 0 && this.#lengthFilled === 0;
  }

  /** Consumes the next chunk of the stream. Returns the offset at which its last frame ends; -1 if none does, or after any invalid frame. */
  pass(chunk: Buffer): number {
    let last = -1;
    let at = 0;
    while (at < chunk.length && !this.#isInvalid) {
      if (this.#leftBytes > 0) {
        const step = Math.min(this.#leftBytes, chunk.length - at);
        this.#leftBytes -= step;
        at += step;
        if (this.#leftBytes === 0) last = at;
      } else if (this.#lengthFilled === 0 && chunk.length - at >= LENGTH_BYTES) this.#begin(chunk.readUInt32BE(at), 0);
      else {
        this.#length = this.#length * 256 + chunk[at++]!;
        if (++this.#lengthFilled === LENGTH_BYTES) this.#begin(this.#length, LENGTH_BYTES);
      }
    }
    return this.#isInvalid ? -1 : last;
  }

  #begin(frameBytes: number, passedBytes: number): void {
    if (frameBytes < HEADER_BYTES || frameBytes > FRAME_BYTES_MAX) this.#isInvalid = true;
    this.#leftBytes = frameBytes - passedBytes;
    this.#length = 0;
    this.#lengthFilled = 0;
  }
}
