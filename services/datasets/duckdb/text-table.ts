/** Writes a local Parquet file of text columns (see services/datasets/core/parquet.ts). The values must be UTF-8. */
import { closeSync, openSync, writeSync } from 'node:fs';
import { copyBytes } from '../core/bytes.ts';
import { allocate, grown } from '../core/memory.ts';
import { BYTE_ARRAY, PARQUET_MAGIC, pageHeader, parquetFooter, type RowGroup } from '../core/parquet.ts';

/** Row group size. Each DuckDB thread reads one group: larger ones need more memory, smaller ones more time. */
const GROUP_BYTES = 4 << 20;
/** The longest value that is copied byte by byte in JavaScript. Native copying is faster for longer ones. */
const LOOP_BYTES_MAX = 256;

export class TextTable {
  readonly path: string;
  readonly #fd: number;
  readonly #names: readonly string[];
  readonly #columns: TextColumn[];
  readonly #groups: RowGroup[] = [];
  #position = 0;
  #rows = 0;

  constructor(path: string, names: readonly string[]) {
    this.path = path;
    this.#names = names;
    this.#columns = names.map(() => new TextColumn());
    this.#fd = openSync(path, 'wx', 0o600);
    this.#write(PARQUET_MAGIC);
  }

  /** Adds the next value of a column. Call `endRow` when all columns have one. */
  add(column: number, bytes: Uint8Array, start: number, end: number): void {
    this.#columns[column]!.add(bytes, start, end);
  }

  endRow(): void {
    this.#rows++;
    let bytes = 0;
    for (const { used } of this.#columns) bytes += used;
    if (bytes > GROUP_BYTES) this.#endGroup();
  }

  close(): void {
    if (this.#rows > 0 || this.#groups.length === 0) this.#endGroup();
    this.#write(
      parquetFooter(
        this.#names.map((name) => ({ name, type: BYTE_ARRAY })),
        this.#groups,
      ),
    );
    closeSync(this.#fd);
  }

  #endGroup(): void {
    const columns = this.#columns.map((column) => {
      const offset = this.#position;
      this.#write(pageHeader(this.#rows, column.used));
      this.#write(column.bytes.subarray(0, column.used));
      column.used = 0;
      return { offset, length: this.#position - offset };
    });
    this.#groups.push({ rows: this.#rows, columns });
    this.#rows = 0;
  }

  #write(bytes: Uint8Array): void {
    for (let done = 0; done < bytes.length; ) done += writeSync(this.#fd, bytes, done);
    this.#position += bytes.length;
  }
}

class TextColumn {
  /** Small at first, because a table can have a thousand columns. */
  bytes = allocate(1 << 12);
  used = 0;

  add(from: Uint8Array, start: number, end: number): void {
    const needed = this.used + 4 + end - start;
    if (needed > this.bytes.length) this.bytes = grown(this.bytes, needed, 2 * GROUP_BYTES);
    const { bytes } = this;
    const at = this.used + 4;
    if (end - start > LOOP_BYTES_MAX) copyBytes(from, start, end, bytes, at);
    else for (let i = start, o = at; i < end; i++, o++) bytes[o] = from[i]!;
    const length = end - start;
    bytes[this.used] = length;
    bytes[this.used + 1] = length >>> 8;
    bytes[this.used + 2] = length >>> 16;
    bytes[this.used + 3] = length >>> 24;
    this.used = needed;
  }
}
