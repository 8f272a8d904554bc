import { PostgresError } from './postgres-error.ts';

export interface Frame {
  /** The message's type byte, or empty for startup messages. */
  readonly type: string;
  readonly body: Buffer;
  /** The length of an oversized message, whose body is discarded. */
  readonly skippedBytes?: number;
}

/** What to do with an oversized message. A client whose connection is closed while it sends sees no error message, so a session skips it. */
export type Oversized = 'throw' | 'skip';

/** Splits a Postgres client's byte stream into messages. */
export class MessageFrames {
  #chunks: Buffer[] = [];
  #bytes = 0;
  /** Bytes needed to complete the next message. Chunks are concatenated only then, so a long message is copied once. */
  #wanted = 0;
  /** Bytes of an oversized message that have yet to arrive. */
  #toDiscard = 0;

  /** Buffered bytes not yet returned in a message. */
  get waiting(): number {
    return this.#bytes;
  }

  add(chunk: Buffer): void {
    const discarded = Math.min(this.#toDiscard, chunk.length);
    this.#toDiscard -= discarded;
    if (discarded === chunk.length) return;
    this.#chunks.push(chunk.subarray(discarded));
    this.#bytes += chunk.length - discarded;
  }

  /** Returns the next message once it is complete. An oversized one is reported before its body arrives. */
  next(hasTypeByte: boolean, bytesMax: number, oversized: Oversized = 'throw'): Frame | undefined {
    const head = hasTypeByte ? 5 : 4;
    if (this.#bytes < Math.max(head, this.#wanted)) return undefined;
    const bytes = this.#chunks.length === 1 ? this.#chunks[0]! : Buffer.concat(this.#chunks);
    this.#chunks = [bytes];
    const length = bytes.readUInt32BE(head - 4);
    const isOversized = length > bytesMax;
    if (length < 4 || (isOversized && oversized === 'throw')) {
      throw new PostgresError('protocolViolation', `a message has ${length} bytes, and at most ${bytesMax} are allowed`);
    }
    const end = length + head - 4;
    if (bytes.length < end && !isOversized) {
      this.#wanted = end;
      return undefined;
    }
    this.#wanted = 0;
    this.#toDiscard = Math.max(0, end - bytes.length);
    this.#bytes = Math.max(0, bytes.length - end);
    this.#chunks = this.#bytes === 0 ? [] : [bytes.subarray(end)];
    const type = hasTypeByte ? String.fromCharCode(bytes[0]!) : '';
    return isOversized ? { type, body: Buffer.alloc(0), skippedBytes: length } : { type, body: bytes.subarray(head, end) };
  }
}
