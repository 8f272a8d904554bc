/** Records what a function returns, so that another attempt can give it to its writer as if it had made the call itself. */

import { appendFileSync, closeSync, openSync, readSync, statSync, truncateSync } from 'node:fs';
import { deserialize, serialize } from 'node:v8';

/** The estimated size of the rows in one frame, which begins with its length. */
const FRAME_BYTES = 1 << 20;

export class Recorder {
  #writer;
  #path;
  #offset;
  #length = 0;
  #rows = [];
  #bytes = 0;

  constructor(writer, path) {
    this.#writer = writer;
    this.#path = path;
    this.#offset = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  }

  add(row) {
    this.#rows.push(this.#writer.snapshot(row));
    this.#bytes += this.#rows.at(-1)[1];
    if (this.#bytes >= FRAME_BYTES) this.flush();
  }

  /** Removes all that it has written. */
  discard() {
    if (this.#length > 0) truncateSync(this.#path, this.#offset);
  }

  /** @returns the extent of all that it has written */
  flush() {
    if (this.#rows.length > 0) {
      const frame = Buffer.concat([Buffer.alloc(4), serialize(this.#rows.splice(0))]);
      frame.writeUInt32BE(frame.length - 4);
      appendFileSync(this.#path, frame);
      this.#length += frame.length;
      this.#bytes = 0;
    }
    return { offset: this.#offset, length: this.#length };
  }
}

export function replay({ path, offset, length }, writer) {
  const descriptor = openSync(path);
  let position = offset;
  const read = (bytes) => {
    const buffer = Buffer.allocUnsafe(bytes);
    if (readSync(descriptor, buffer, 0, bytes, position) < bytes) throw new Error('a saved result is incomplete');
    position += bytes;
    return buffer;
  };
  while (position < offset + length) for (const row of deserialize(read(read(4).readUInt32BE()))) writer.put(row);
  closeSync(descriptor);
}
