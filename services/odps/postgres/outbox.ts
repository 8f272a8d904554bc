import type { Socket } from 'node:net';
import { ByteWriter } from './byte-writer.ts';

const FLUSH_BYTES = 64 * 1024;

/** Buffers messages to a Postgres client, and sends them in batches with backpressure. */
export class Outbox extends ByteWriter {
  readonly #socket: Socket;

  constructor(socket: Socket) {
    super();
    this.#socket = socket;
  }

  async flush(): Promise<void> {
    if (this.length === 0 || !this.#socket.writable || this.#socket.write(this.take())) return;
    await new Promise<void>((resolve) => {
      const done = (): void => {
        this.#socket.off('drain', done);
        this.#socket.off('close', done);
        resolve();
      };
      this.#socket.on('drain', done);
      this.#socket.on('close', done);
    });
  }

  /** Call it between the rows of a result. FLUSH_BYTES is large enough for few system calls, and small enough for many connections. */
  async flushIfLong(): Promise<void> {
    if (this.length >= FLUSH_BYTES) await this.flush();
  }
}
