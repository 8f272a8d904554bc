import type { ChunkError } from '../chunk-contract.ts';
import type { DiskCalls } from './disk.ts';

const FLUSH_BYTES = 8 * 1024 * 1024;

/** Syncs a growing chunk file in the background, so that the final sync has little left to do. Call `reached` with each new file length. */
export class FlushAhead {
  readonly #disk: DiskCalls;
  readonly #fd: number;
  readonly #onError: (error: ChunkError) => void;
  #flushedLength = 0;
  #flushing: Promise<void> | undefined;

  constructor(disk: DiskCalls, fd: number, onError: (error: ChunkError) => void) {
    this.#disk = disk;
    this.#fd = fd;
    this.#onError = onError;
  }

  /** The running background sync, if any. Keep the file descriptor open until this promise has resolved. */
  get settled(): Promise<void> | undefined {
    return this.#flushing;
  }

  reached(length: number): void {
    if (this.#flushing || length - this.#flushedLength < FLUSH_BYTES) return;
    this.#flushedLength = length;
    this.#flushing = this.#disk
      .fdatasync(this.#fd)
      .catch(this.#onError)
      .finally(() => {
        this.#flushing = undefined;
      });
  }
}
