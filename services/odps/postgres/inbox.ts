import type { Socket } from 'node:net';
import { type Frame, MessageFrames, type Oversized } from './message-frames.ts';

/** Maximum bytes buffered while a query runs. Reading continues up to this limit, because only reading detects a disconnect. */
const WAITING_BYTES_MAX = 1024 * 1024;

/** The queue of messages received from a Postgres client. */
export class Inbox {
  readonly #socket: Socket;
  readonly #frames = new MessageFrames();
  #isOpen = true;
  #wake: () => void = () => {};

  constructor(socket: Socket) {
    this.#socket = socket;
    socket.on('data', this.#onData);
    socket.on('close', this.#onClose);
  }

  /** Returns the next message, or undefined once the connection has closed. Only startup messages lack a type byte. */
  async next(hasTypeByte: boolean, bytesMax: number, oversized?: Oversized, signal?: AbortSignal): Promise<Frame | undefined> {
    for (;;) {
      signal?.throwIfAborted();
      const frame = this.#frames.next(hasTypeByte, bytesMax, oversized);
      if (frame || !this.#isOpen) return frame;
      const more = new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      this.#socket.resume();
      signal?.addEventListener('abort', this.#wake);
      await more;
      signal?.removeEventListener('abort', this.#wake);
    }
  }

  /** Hands the socket over to another reader. @returns false if unread bytes are already buffered */
  release(): boolean {
    this.#socket.pause();
    this.#socket.off('data', this.#onData);
    this.#socket.off('close', this.#onClose);
    return this.#frames.waiting === 0;
  }

  readonly #onData = (chunk: Buffer): void => {
    this.#frames.add(chunk);
    if (this.#frames.waiting > WAITING_BYTES_MAX) this.#socket.pause();
    this.#wake();
  };

  readonly #onClose = (): void => {
    this.#isOpen = false;
    this.#wake();
  };
}
