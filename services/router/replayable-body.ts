import type { IncomingMessage } from 'node:http';

/** Bodies up to this size are buffered until there is a response. */
const KEPT_BYTES_MAX = 65_536;

/** A request body that can be replayed for a retry: while it is small, each iteration starts from the beginning. Reads with backpressure. */
export class ReplayableBody implements AsyncIterable<Buffer> {
  readonly #request: IncomingMessage;
  /** All chunks so far, or only the last one if the body is too large to keep. */
  #chunks: Buffer[] = [];
  #chunksRead = 0;
  #bytesRead = 0;
  #state: 'open' | 'ended' | 'cut' = 'open';
  #wakeup: { promise: Promise<void>; wake(): void } | undefined;

  constructor(request: IncomingMessage) {
    this.#request = request.pause();
    request.on('data', this.#take);
    request.once('end', () => this.#become('ended'));
    request.once('close', () => this.#become('cut'));
  }

  get isReplayable(): boolean {
    return this.#bytesRead <= KEPT_BYTES_MAX;
  }

  /** Frees the buffer and discards the rest of the body, so that the next request on the connection can be read. */
  release(): void {
    this.#chunks = [];
    this.#request.off('data', this.#take).resume();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Buffer, undefined> {
    for (let next = 0; ; next++) {
      while (next === this.#chunksRead && this.#state === 'open') await this.#more();
      if (next < this.#chunksRead) yield this.#chunks[next - this.#chunksRead + this.#chunks.length]!;
      else if (this.#state === 'ended') return;
      else throw new Error('the client has cut the connection');
    }
  }

  readonly #take = (chunk: Buffer): void => {
    this.#request.pause();
    this.#chunksRead++;
    this.#bytesRead += chunk.length;
    if (!this.isReplayable) this.#chunks = [];
    this.#chunks.push(chunk);
    this.#notify();
  };

  #become(state: 'ended' | 'cut'): void {
    if (this.#state === 'open') this.#state = state;
    this.#notify();
  }

  #more(): Promise<void> {
    if (!this.#wakeup) {
      let wake = (): void => {};
      const promise = new Promise<void>((resolve) => {
        wake = resolve;
      });
      this.#wakeup = { promise, wake };
    }
    this.#request.resume();
    return this.#wakeup.promise;
  }

  #notify(): void {
    const wakeup = this.#wakeup;
    this.#wakeup = undefined;
    wakeup?.wake();
  }
}
