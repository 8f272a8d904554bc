import { MalformedPacket, Reader } from './wire.ts';

const LENGTH_BYTES = 4;

/** Splits a ZooKeeper client's bytes into length-prefixed packets. The received buffers (pieces) of a packet are joined once, when it is complete. */
export class Packets {
  #pieces: Buffer[] = [];
  /** Number of processed bytes in the first piece. */
  #at = 0;
  /** Number of unprocessed bytes. `#needed`: how many the next length field or whole packet needs. */
  #bytes = 0;
  #needed = LENGTH_BYTES;

  push(chunk: Buffer): void {
    this.#pieces.push(chunk);
    this.#bytes += chunk.length;
  }

  /** Size of the incomplete packet, including its length field. 0 if there is none, or its length is not known yet. */
  get partialBytes(): number {
    return this.#needed > LENGTH_BYTES ? this.#needed : 0;
  }

  get mayHavePacket(): boolean {
    return this.#bytes >= this.#needed;
  }

  get heldBytes(): number {
    return this.#bytes;
  }

  /** The next four bytes as text, for ZooKeeper's four-letter admin commands such as `ruok`. */
  get word(): string | undefined {
    if (this.#bytes < LENGTH_BYTES) return undefined;
    return this.#joinPieces().toString('latin1', this.#at, this.#at + LENGTH_BYTES);
  }

  /** The next complete packet, as a view of the received data, which is not modified. */
  next(bytesMax: number): Reader | undefined {
    if (this.#bytes < this.#needed) return undefined;
    const bytes = this.#joinPieces();
    const length = this.#bytes < LENGTH_BYTES ? 0 : bytes.readInt32BE(this.#at);
    if (length < 0 || length > bytesMax) throw new MalformedPacket(`a packet of ${length} bytes`);
    this.#needed = LENGTH_BYTES + length;
    if (this.#bytes < this.#needed) {
      // Copy the rest of a larger read, so that it does not keep the whole buffer in memory.
      this.#pieces = this.#bytes === 0 ? [] : [this.#at === 0 ? bytes : Buffer.from(bytes.subarray(this.#at))];
      this.#at = 0;
      return undefined;
    }
    const begin = this.#at + LENGTH_BYTES;
    this.#at = begin + length;
    this.#bytes -= LENGTH_BYTES + length;
    this.#needed = LENGTH_BYTES;
    return new Reader(bytes, begin, begin + length);
  }

  #joinPieces(): Buffer {
    if (this.#pieces.length > 1) {
      this.#pieces = [Buffer.concat([this.#pieces[0]!.subarray(this.#at), ...this.#pieces.slice(1)])];
      this.#at = 0;
    }
    return this.#pieces[0] ?? NOTHING;
  }
}

const NOTHING = Buffer.alloc(0);
