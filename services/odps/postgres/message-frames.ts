import { PostgresError } from './postgres-error.ts';

export interface Frame {
  /** The message's type byte, or empty for startup messages. */
  readonly type: string;
  readonly body: Buffer;
}

/** Splits a Postgres client's byte stream into messages. */
export class MessageFrames {
  #chunks: Buffer[] = [];
  #bytes = 0;
  /** Bytes needed to complete the next message. Chunks are concatenated only then, so a long message is copied once. */
  #wanted = 0;

  /** Buffered bytes not yet returned in a message. */
  get waiting(): number {
    return this.#bytes;
  }

  add(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
  }

  /** Returns the next message once it is complete. An oversized one is rejected before its body arrives. */
  next(hasTypeByte: boolean, bytesMax: number): Frame | undefined {
    const head = hasTypeByte ? 5 : 4;
    if (this.#bytes < Math.max(head, this.#wanted)) return undefined;
    const bytes = this.#chunks.length === 1 ? this.#chunks[0]! : Buffer.concat(this.#chunks);
    this.#chunks = [bytes];
    const length = bytes.readUInt32BE(head - 4);
    if (length < 4 || length > bytesMax) {
      throw new PostgresError('protocolViolation', `a message has ${length} bytes, and at most ${bytesMax} are allowed`);
    }
    const end = length + head - 4;
    if (bytes.length < end) {
      this.#wanted = end;
      return undefined;
    }
    this.#wanted = 0;
    this.#bytes = bytes.length - end;
    this.#chunks = this.#bytes === 0 ? [] : [bytes.subarray(end)];
    return { type: hasTypeByte ? String.fromCharCode(bytes[0]!) : '', body: bytes.subarray(head, end) };
  }
}
