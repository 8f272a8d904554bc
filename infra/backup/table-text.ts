/** A table in the text format of Postgres's `copy … to stdout`: one line per row, because line breaks in values are escaped. */
import { crc32 } from '@node-rs/crc32';
import { crc } from '../../services/pangu/crc.ts';

const LINE_BREAK = 10;

export interface TableCount {
  rows: number;
  fingerprint: string;
}

/**
 * Counts rows and sums two checksums of each row, CRC-32 and CRC-32C. The sums do not depend on row order, which a restore changes. They detect
 * accidental changes; the stored file's SHA-256 guards against deliberate ones.
 */
export class RowCounter {
  #rows = 0;
  #sum = 0;
  #sumC = 0;

  /** @param row including its line break */
  add(row: Uint8Array): void {
    this.#rows++;
    this.#sum = (this.#sum + crc32(row)) % 2 ** 32;
    this.#sumC = (this.#sumC + crc(row)) % 2 ** 32;
  }

  get count(): TableCount {
    const hex = (sum: number): string => sum.toString(16).padStart(8, '0');
    return { rows: this.#rows, fingerprint: `${hex(this.#sum)}${hex(this.#sumC)}` };
  }
}

/** Passes the text of a table through and counts its rows. A buffer can end anywhere in a row. */
export async function* countRows(buffers: AsyncIterable<Uint8Array>, counter: RowCounter): AsyncIterable<Uint8Array> {
  let rest: Uint8Array = Buffer.alloc(0);
  for await (const buffer of buffers) {
    const text = rest.length > 0 ? Buffer.concat([rest, buffer]) : buffer;
    let start = 0;
    for (let end = text.indexOf(LINE_BREAK); end >= 0; end = text.indexOf(LINE_BREAK, start)) {
      counter.add(text.subarray(start, end + 1));
      start = end + 1;
    }
    rest = text.subarray(start);
    yield buffer;
  }
}
