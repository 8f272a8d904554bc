import { constants } from 'node:fs';
import { type DiskCalls, nodeDisk } from './disk.ts';

/**
 * Batches the fsyncs of a directory, which make new files in it durable, because many chunks are created at the same time. Callers that arrive during
 * a sync wait together for the next one, because the running one may have started before their file existed.
 */
export class DirectorySync {
  readonly #path: string;
  readonly #disk: DiskCalls;
  #fd: Promise<number> | undefined;
  #running: Promise<void> | undefined;
  #next: Promise<void> | undefined;

  constructor(path: string, disk: DiskCalls = nodeDisk) {
    this.#path = path;
    this.#disk = disk;
  }

  sync(): Promise<void> {
    if (!this.#running) return this.#start();
    this.#next ??= this.#running.then(
      () => this.#start(),
      () => this.#start(),
    );
    return this.#next;
  }

  #start(): Promise<void> {
    this.#next = undefined;
    const run = this.#fsync().finally(() => {
      if (this.#running === run) this.#running = undefined;
    });
    this.#running = run;
    return run;
  }

  close(): void {
    this.#fd?.then(this.#disk.closeFile, () => {});
    this.#fd = undefined;
  }

  async #fsync(): Promise<void> {
    this.#fd ??= this.#disk.openFile(this.#path, constants.O_RDONLY);
    await this.#disk.fsync(await this.#fd);
  }
}
