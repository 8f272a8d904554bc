/**
 * ZooKeeper's wire format (Jute; `zookeeper.jute` in ZooKeeper 3.8): numbers are big-endian; strings and buffers have a length of 4 bytes before
 * them (-1: missing); vectors start with a count; records are their fields in order. A packet has its length in 4 bytes before it.
 */

/** The client sent an invalid message. The rest of its connection cannot be interpreted either. */
export class MalformedPacket extends Error {
  override readonly name = 'Malformed';
}

/** Reads one packet. Returns views of it, so the buffer must not be modified. */
export class Reader {
  readonly #bytes: Buffer;
  readonly #end: number;
  #at: number;

  constructor(bytes: Buffer, from: number, end: number) {
    this.#bytes = bytes;
    this.#at = from;
    this.#end = end;
  }

  get left(): number {
    return this.#end - this.#at;
  }

  int(): number {
    return this.#bytes.readInt32BE(this.#take(4));
  }

  /** Integers up to 2^53; larger ones lose precision. */
  long(): number {
    const at = this.#take(8);
    return this.#bytes.readInt32BE(at) * 2 ** 32 + this.#bytes.readUInt32BE(at + 4);
  }

  /** Returns 16 hexadecimal digits. */
  longHex(): string {
    const at = this.#take(8);
    return this.#bytes.toString('hex', at, at + 8);
  }

  bool(): boolean {
    return this.#bytes[this.#take(1)] !== 0;
  }

  /** Returns a missing buffer as an empty one. */
  buffer(): Buffer {
    return this.bufferOrNone() ?? NOTHING;
  }

  bufferOrNone(): Buffer | undefined {
    const bytes = this.int();
    if (bytes < -1) throw new MalformedPacket(`a length of ${bytes}`);
    return bytes === -1 ? undefined : this.bytes(bytes);
  }

  bytes(count: number): Buffer {
    const at = this.#take(count);
    return this.#bytes.subarray(at, at + count);
  }

  string(): string {
    const bytes = this.int();
    if (bytes <= 0) {
      if (bytes < -1) throw new MalformedPacket(`a length of ${bytes}`);
      return '';
    }
    const at = this.#take(bytes);
    return this.#bytes.toString('utf8', at, at + bytes);
  }

  vector<T>(item: () => T): T[] {
    const count = this.int();
    // Each item takes at least one byte.
    if (count > this.left) throw new MalformedPacket(`a vector of ${count} in ${this.left} bytes`);
    const items: T[] = [];
    for (let i = 0; i < count; i++) items.push(item());
    return items;
  }

  #take(bytes: number): number {
    const at = this.#at;
    if (at + bytes > this.#end) throw new MalformedPacket('a packet ends too early');
    this.#at = at + bytes;
    return at;
  }
}

const NOTHING = Buffer.alloc(0);
const SLAB_BYTES = 16 * 1024;
/** Values of at least this size are not copied, because sending them as a separate buffer is cheaper. */
const PIECE_BYTES_MIN = 4 * 1024;

/**
 * Writes packets one after the other into large buffers, so that all replies of an event-loop turn are sent with one write. Large values are not
 * copied but sent as separate pieces, so callers must not modify them afterwards. Thousands of replies with one value then share its memory.
 */
export class Writer {
  #bytes = Buffer.alloc(0);
  #from = 0;
  #at = 0;
  #pieces: Buffer[] = [];
  #piecesBytes = 0;
  /** Where to write the length of the current packet, and how many bytes were pending before it. */
  #lengthIn = this.#bytes;
  #lengthAt = 0;
  #pendingBefore = 0;

  /** Bytes that were written but not taken yet. */
  get pending(): number {
    return this.#piecesBytes + this.#at - this.#from;
  }

  /** A packet is written between `begin` and `end`; `end` fills in its length. */
  begin(): void {
    this.#reserve(4);
    this.#pendingBefore = this.pending;
    this.#lengthIn = this.#bytes;
    this.#lengthAt = this.#at;
    this.#at += 4;
  }

  end(): void {
    this.#lengthIn.writeInt32BE(this.pending - this.#pendingBefore - 4, this.#lengthAt);
  }

  int(value: number): void {
    this.#reserve(4);
    this.#at = this.#bytes.writeInt32BE(value, this.#at);
  }

  long(value: number): void {
    this.#reserve(8);
    const high = Math.floor(value / 2 ** 32);
    this.#bytes.writeInt32BE(high, this.#at);
    this.#bytes.writeUInt32BE(value - high * 2 ** 32, this.#at + 4);
    this.#at += 8;
  }

  longHex(digits: string): void {
    this.#reserve(8);
    this.#at += this.#bytes.write(digits, this.#at, 'hex');
  }

  bool(value: boolean): void {
    this.#reserve(1);
    this.#bytes[this.#at++] = value ? 1 : 0;
  }

  buffer(value: Uint8Array): void {
    this.int(value.length);
    if (value.length < PIECE_BYTES_MIN) return this.raw(value);
    this.#endPiece();
    this.#pieces.push(Buffer.from(value.buffer, value.byteOffset, value.length));
    this.#piecesBytes += value.length;
  }

  noBuffer(): void {
    this.int(-1);
  }

  string(value: string): void {
    // A UTF-16 unit takes at most three bytes in UTF-8.
    this.#reserve(4 + value.length * 3);
    const bytes = this.#bytes.write(value, this.#at + 4, 'utf8');
    this.#bytes.writeInt32BE(bytes, this.#at);
    this.#at += 4 + bytes;
  }

  raw(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#at);
    this.#at += bytes.length;
  }

  vector<T>(items: readonly T[], item: (value: T) => void): void {
    this.int(items.length);
    for (const value of items) item(value);
  }

  /** Returns what was written since the last call. These buffers are not modified any more. Call this only between packets. */
  take(): Buffer[] {
    this.#endPiece();
    const taken = this.#pieces;
    this.#pieces = [];
    this.#piecesBytes = 0;
    return taken;
  }

  #endPiece(): void {
    if (this.#at === this.#from) return;
    this.#pieces.push(this.#bytes.subarray(this.#from, this.#at));
    this.#piecesBytes += this.#at - this.#from;
    this.#from = this.#at;
  }

  #reserve(bytes: number): void {
    if (this.#at + bytes <= this.#bytes.length) return;
    this.#endPiece();
    this.#bytes = Buffer.allocUnsafe(Math.max(SLAB_BYTES, bytes));
    this.#from = this.#at = 0;
  }
}
