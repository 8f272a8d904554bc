import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '../../../base/errors.ts';
import type { Logger } from '../../../base/log.ts';
import type { ChunkError } from '../../chunk-contract.ts';
import type { OpenRandomChunks } from './open-random-chunks.ts';
import type { RandomChunk } from './random-chunk.ts';

const RETRY_MS = 500;

/** Copies buffered blocks of random-access chunks to their chunk files, so that the segment of the write-ahead journal that has them can be reused. */
export class Checkpointer {
  readonly #syncDirectory: () => Promise<void>;
  readonly #log: Logger;
  #failure: ChunkError | undefined;
  #closed = false;
  /** Resolves when everything started so far is in the chunk files. */
  done: Promise<void> = Promise.resolve();

  constructor(syncDirectory: () => Promise<void>, log: Logger) {
    this.#syncDirectory = syncDirectory;
    this.#log = log;
  }

  begin(dirty: readonly RandomChunk[], chunks: OpenRandomChunks): void {
    for (const file of dirty) file.beginCheckpoint();
    this.done = this.#flush(dirty, chunks);
  }

  /** Throws the error of the last attempt, if it failed. */
  throwIfFailed(): void {
    if (this.#failure) throw this.#failure;
  }

  /** Stops retries after errors. */
  close(): void {
    this.#closed = true;
  }

  /** Checkpoints one chunk at a time, so that the journal's syncs get most of the disk's bandwidth. `users` keeps a chunk open meanwhile. */
  async #flush(dirty: readonly RandomChunk[], chunks: OpenRandomChunks): Promise<void> {
    for (const file of dirty) {
      file.users++;
      for (;;) {
        try {
          await file.flushCheckpoint(this.#syncDirectory);
          this.#failure = undefined;
          break;
        } catch (error) {
          this.#failure = error as ChunkError;
          this.#log.warn({ chunk: file.id, error: messageOf(error) }, 'random.checkpoint.failed');
          if (this.#closed) break;
          await delay(RETRY_MS);
        }
      }
      if (file.deleted) await chunks.unlink(file.id).catch(() => {}); // the file may have been created just after the chunk was deleted
      chunks.release(file);
    }
  }
}
