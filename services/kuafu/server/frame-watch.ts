import type { Channel } from '../transport.ts';

/** Detects a stalled, incomplete frame. A peer that stops in the middle of a frame would otherwise hold its memory forever. */
/** Interval between checks. */
export const FRAMES_CHECK_MS = 5_000;
/** A frame with less progress than this between two checks has stopped. No useful connection is that slow. */
const MOVED_BYTES_MIN = 1024;
/** Number of checks without progress before the frame counts as stopped. One check may come right after this process itself was suspended. */
const LOOKS_MAX = 2;

export class FrameWatch {
  readonly #channel: Channel;
  /** The number of the incomplete frame at the last check, the bytes received by then, and the number of checks without progress. */
  #halfRead = 0;
  #receivedBytes = 0;
  #stoodStill = 0;

  constructor(channel: Channel) {
    this.#channel = channel;
  }

  /** Returns true if the frame makes no progress. */
  look(): boolean {
    const { halfRead = 0, receivedBytes } = this.#channel;
    const still = halfRead > 0 && halfRead === this.#halfRead && receivedBytes - this.#receivedBytes < MOVED_BYTES_MIN;
    this.#stoodStill = still ? this.#stoodStill + 1 : 0;
    this.#halfRead = halfRead;
    this.#receivedBytes = receivedBytes;
    return this.#stoodStill >= LOOKS_MAX;
  }
}
