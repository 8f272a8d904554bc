import type { Channel } from '../transport.ts';

/** Detects a stalled, incomplete frame. A peer that stops in the middle of a frame would otherwise hold its memory forever. */
export const FRAMES_CHECK_MS = 5_000;
/** A frame has stalled if fewer bytes than this arrive between two checks. No useful connection is that slow. */
const MOVED_BYTES_MIN = 1024;
/** Consecutive checks without progress before a stall is reported. A single one may come right after this process itself was suspended. */
const STALLED_CHECKS_MAX = 2;

export class StalledFrameDetector {
  readonly #channel: Channel;
  /** The number of the incomplete frame at the last check, the bytes received by then, and the number of checks without progress. */
  #frameNumber = 0;
  #receivedBytes = 0;
  #stalledChecks = 0;

  constructor(channel: Channel) {
    this.#channel = channel;
  }

  check(): boolean {
    const { partialFrameNumber = 0, receivedBytes } = this.#channel;
    const stalled =
      partialFrameNumber > 0 && partialFrameNumber === this.#frameNumber && receivedBytes - this.#receivedBytes < MOVED_BYTES_MIN;
    this.#stalledChecks = stalled ? this.#stalledChecks + 1 : 0;
    this.#frameNumber = partialFrameNumber;
    this.#receivedBytes = receivedBytes;
    return this.#stalledChecks >= STALLED_CHECKS_MAX;
  }
}
