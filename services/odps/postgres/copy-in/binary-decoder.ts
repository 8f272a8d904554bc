import { parameterText } from '../parameter-text.ts';
import { PostgresError } from '../postgres-error.ts';
import type { PostgresType } from '../postgres-types.ts';
import { badFormat, ENDED, INCOMPLETE, type RowBuffer, type RowDecoder } from './row-buffer.ts';

/** The signature, and the flags that a reader must understand, none of which may be set. */
const SIGNATURE = 'PGCOPY\n\xff\r\n\0\0\0';
const HEADER_BYTES = 19;

/** Decodes COPY's binary format. As in Postgres, each value must have exactly the type of its column. */
export class BinaryDecoder implements RowDecoder {
  readonly #columns: readonly { name: string; type: PostgresType }[];
  #isInHeader = true;

  constructor(columns: readonly { name: string; type: PostgresType }[]) {
    this.#columns = columns;
  }

  decode(input: Buffer, start: number, rows: RowBuffer): number {
    if (this.#isInHeader) return this.#skipHeader(input);
    let at = start + 2;
    if (at > input.length) return INCOMPLETE;
    const count = input.readInt16BE(start);
    if (count === -1 && at === input.length) return ENDED;
    if (count !== this.#columns.length) throw badFormat(`row field count is ${count}, expected ${this.#columns.length}`);
    for (const { name, type } of this.#columns) {
      if (at + 4 > input.length) return INCOMPLETE;
      const [from, length] = [at + 4, input.readInt32BE(at)];
      if (length < -1 || (length >= 0 && type.bytes > 0 && length !== type.bytes))
        throw new PostgresError('invalidBinary', `a value of ${length} bytes is no ${type.name}, as the column "${name}" needs`);
      at = from + Math.max(0, length);
      if (at > input.length) return INCOMPLETE;
      rows.addValue(length < 0 ? null : parameterText(input.subarray(from, at), type, true));
    }
    rows.endRow();
    return at;
  }

  #skipHeader(input: Buffer): number {
    if (input.length < HEADER_BYTES) return INCOMPLETE;
    if (input.toString('latin1', 0, SIGNATURE.length) !== SIGNATURE) throw badFormat('COPY file signature not recognized');
    const end = HEADER_BYTES + input.readUInt32BE(HEADER_BYTES - 4);
    this.#isInHeader = end > input.length;
    return this.#isInHeader ? INCOMPLETE : end;
  }
}
