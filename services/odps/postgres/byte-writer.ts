const INITIAL_BYTES = 1_024;

/** Writes the Postgres protocol's big-endian numbers and strings into a growing buffer. */
export class ByteWriter {
  #bytes = Buffer.allocUnsafe(INITIAL_BYTES);
  #length = 0;

  get length(): number {
    return this.#length;
  }

  int8(value: number): void {
    const at = this.#grow(1);
    this.#bytes.writeUInt8(value, at);
  }

  int16(value: number): void {
    const at = this.#grow(2);
    this.#bytes.writeInt16BE(value, at);
  }

  int32(value: number): void {
    const at = this.#grow(4);
    this.#bytes.writeInt32BE(value, at);
  }

  uint32(value: number): void {
    const at = this.#grow(4);
    this.#bytes.writeUInt32BE(value, at);
  }

  int64(value: bigint): void {
    const at = this.#grow(8);
    this.#bytes.writeBigInt64BE(value, at);
  }

  float(value: number): void {
    const at = this.#grow(4);
    this.#bytes.writeFloatBE(value, at);
  }

  double(value: number): void {
    const at = this.#grow(8);
    this.#bytes.writeDoubleBE(value, at);
  }

  bytes(value: Uint8Array): void {
    const at = this.#grow(value.length);
    this.#bytes.set(value, at);
  }

  text(value: string): void {
    // Reserve the UTF-8 maximum of three bytes per UTF-16 unit instead of measuring, since most strings are short.
    const at = this.#grow(value.length * 3);
    this.#length = at + this.#bytes.write(value, at);
  }

  /** Writes a NUL-terminated string. Embedded NULs are dropped, since they would end it early. */
  cString(value: string): void {
    this.text(value.includes('\0') ? value.replaceAll('\0', '') : value);
    this.int8(0);
  }

  /** Prefixes the output of `write` with its four-byte length. `prefixBytes` is 4 if the length includes the prefix itself. */
  withLength(write: () => void, prefixBytes: 0 | 4 = 0): void {
    const at = this.#grow(4);
    write();
    this.#bytes.writeInt32BE(this.#length - at - 4 + prefixBytes, at);
  }

  truncate(length: number): void {
    this.#length = length;
  }

  /** Returns the written bytes and resets the writer. */
  take(): Buffer {
    const taken = this.#bytes.subarray(0, this.#length);
    this.#bytes = Buffer.allocUnsafe(INITIAL_BYTES);
    this.#length = 0;
    return taken;
  }

  /** Reserves bytes and returns their offset. */
  #grow(bytes: number): number {
    const at = this.#length;
    this.#length = at + bytes;
    if (this.#length > this.#bytes.length) {
      const larger = Buffer.allocUnsafe(Math.max(this.#length, this.#bytes.length * 2));
      this.#bytes.copy(larger, 0, 0, at);
      this.#bytes = larger;
    }
    return at;
  }
}
