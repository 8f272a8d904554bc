/**
 * Temporary files on the container's disk for runs (records sorted by key) that do not fit in memory, on either side of a shuffle. Each file is
 * unlinked right after it is opened, so it disappears with the process, however that ends. Reads and writes are synchronous, because programs emit
 * records and read values in synchronous code, and the local disk is fast.
 */
import { closeSync, openSync, readSync, unlinkSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import type { Cursor } from '../../datasets/core/cursor.ts';
import { NO_BYTES } from '../../datasets/core/memory.ts';
import { FuxiError } from '../contract.ts';
import { RunCursor } from '../core/records/sorted-run.ts';

/** Limits on the size of one read. Within these limits, the runs share the available memory equally. */
const READ_BYTES_MIN = 16 * 1024;
const READ_BYTES_MAX = 256 * 1024;

let files = 0;

export class ScratchFile {
  readonly fd: number;
  #closed = false;

  constructor(directory: string) {
    const path = join(directory, `${process.pid}.${files++}`);
    this.fd = asStorageFailure(() => openSync(path, 'wx+', 0o600));
    unlinkSync(path);
  }

  write(bytes: Uint8Array, position: number): void {
    asStorageFailure(() => {
      for (let done = 0; done < bytes.length; ) done += writeSync(this.fd, bytes, done, bytes.length - done, position + done);
    });
  }

  /** Reads into `to`, starting at index `at`, until it is full. */
  read(to: Uint8Array, at: number, position: number): void {
    asStorageFailure(() => {
      for (let done = at; done < to.length; ) {
        const read = readSync(this.fd, to, done, to.length - done, position + done - at);
        if (read === 0) throw new Error('a scratch file is shorter than expected');
        done += read;
      }
    });
  }

  /** A cursor over the run in `[offset, offset + length)`. */
  cursor(offset: number, length: number, readBytes: number): Cursor {
    let position = offset;
    const end = offset + length;
    return new RunCursor(NO_BYTES, (rest, needed) => {
      const bytes = Math.min(Math.max(readBytes, needed), rest.length + end - position);
      if (bytes === rest.length) return undefined;
      // Always allocate, because the program may keep ranges of the previous block.
      const block = Buffer.allocUnsafeSlow(bytes);
      block.set(rest);
      this.read(block, rest.length, position);
      position += bytes - rest.length;
      return block;
    });
  }

  close(): void {
    if (!this.#closed) closeSync(this.fd);
    this.#closed = true;
  }
}

/** How many bytes to read at a time from each of `runs`, so that all of them together use at most `memoryBytes`. */
export function readSizePerRun(runs: number, memoryBytes: number): number {
  return Math.max(READ_BYTES_MIN, Math.min(READ_BYTES_MAX, Math.floor(memoryBytes / Math.max(1, runs))));
}

function asStorageFailure<T>(use: () => T): T {
  try {
    return use();
  } catch (error) {
    throw new FuxiError('StorageFailed', `scratch space of this host: ${(error as Error).message}`, { cause: error });
  }
}
