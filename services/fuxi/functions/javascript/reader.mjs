/** Reads a function's input, which the runner has written as JSON lines. The reads are synchronous, so that all pending work is the function's. */

import { closeSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { StringDecoder } from 'node:string_decoder';
import { decoderOf } from './decode.mjs';

/** Objects take several times the memory of their JSON, so a batch gets this share of its limit in JSON. */
const JSON_SHARE = 0.25;
const VALUE_TEXT_MAX = 10_000;

export class TableReader {
  #unread;
  #decode;
  #batch;
  /** The blocks of lines in memory, and the first row of these. */
  #held = [];
  #first = 0;

  constructor(directory, { columns, batch }, nextPiece) {
    this.#unread = readLines(directory, nextPiece);
    this.#decode = decoderOf({ kind: 'struct', fields: columns });
    this.#batch = batch;
  }

  /** Yields for each batch a function that takes its rows, so that nothing here keeps them from the garbage collector. No later range begins before `keepsFrom`. */
  async *batches({ from = 0, to = Number.POSITIVE_INFINITY, keepsFrom = to } = {}) {
    const [batch, rows] = [this.#batch, []];
    let [bytes, isEmpty] = [0, true];
    const add = (line) => rows.push(this.#decode(JSON.parse(line)));
    const take = () => rows.splice(0);
    for await (const lines of this.#between(from, to, keepsFrom))
      for (const line of lines) {
        add(line);
        bytes += line.length;
        if (!batch || (rows.length < batch.rows && bytes < batch.bytes * JSON_SHARE)) continue;
        yield take;
        [bytes, isEmpty] = [0, false];
      }
    if (!batch || rows.length > 0 || (isEmpty && batch.callsIfEmpty)) yield take;
  }

  async firstBatch(range) {
    for await (const take of this.batches(range)) return take();
  }

  close() {
    return this.#unread.return();
  }

  async *#between(from, to, keepsFrom) {
    for (let [position, index] = [this.#first, 0]; position < to; ) {
      const lines = (this.#held[index] ??= (await this.#unread.next()).value);
      if (!lines) return;
      const first = position;
      position += lines.length;
      if (position > keepsFrom) index++;
      else this.#first += this.#held.shift().length;
      if (position > from) yield lines.slice(Math.max(0, from - first), to - first);
    }
  }
}

/** Values that JSON lacks become text, and long ones are cut. */
export function rowAsJson(row) {
  const plain = (_, value) =>
    typeof value === 'bigint' || (typeof value === 'number' && !Number.isFinite(value))
      ? `${value}`
      : value instanceof Map
        ? [...value]
        : value;
  const short = (text) => (text.length <= VALUE_TEXT_MAX ? JSON.parse(text) : `${text.slice(0, VALUE_TEXT_MAX)}…`);
  return JSON.stringify(Object.fromEntries(Object.entries(row).map(([name, value]) => [name, short(JSON.stringify(value, plain))])));
}

async function* readLines(directory, nextPiece) {
  const block = Buffer.allocUnsafe(1 << 20);
  for (let piece = await nextPiece(); piece; piece = await nextPiece()) {
    const [descriptor, decoder] = [openSync(join(directory, piece.file)), new StringDecoder()];
    try {
      let rest = '';
      for (let length = readSync(descriptor, block); length > 0; length = readSync(descriptor, block)) {
        const lines = decoder.write(block.subarray(0, length)).split('\n');
        lines[0] = rest + lines[0];
        rest = lines.pop();
        yield lines;
      }
    } finally {
      closeSync(descriptor);
    }
  }
}
