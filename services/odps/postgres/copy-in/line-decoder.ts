import type { CopyOptions } from '../copy-options.ts';
import { parameterText } from '../parameter-text.ts';
import type { PostgresType } from '../postgres-types.ts';
import { badFormat, COMMA, ENDED, INCOMPLETE, NEWLINE, QUOTE, type RowBuffer, type RowDecoder } from './row-buffer.ts';

const [RETURN, BACKSLASH, DOT, NINE] = [0x0d, 0x5c, 0x2e, 0x39];
const ESCAPED: Readonly<Record<string, number>> = { b: 8, f: 12, n: 10, r: 13, t: 9, v: 11 };

/** Decodes COPY's text and CSV formats. It works on bytes, and makes a string only of a value that DuckDB spells differently. */
export class LineDecoder implements RowDecoder {
  readonly #columns: {
    name: string;
    type: PostgresType;
    isConverted: boolean;
    isTime: boolean;
    forcesNull: boolean;
    forcesNotNull: boolean;
  }[];
  readonly #isCsv: boolean;
  readonly #delimiter: number;
  readonly #quote: number;
  readonly #escape: number;
  readonly #null: Buffer;
  #isInHeader: boolean;

  constructor(columns: readonly { name: string; type: PostgresType }[], options: CopyOptions) {
    this.#columns = columns.map(({ name, type }) => ({
      name,
      type,
      isConverted: type.item !== undefined || type.name === 'bytea' || type.name === 'interval',
      isTime: type.category === 'D',
      forcesNull: options.forceNull.includes(name.toLowerCase()),
      forcesNotNull: options.forceNotNull.includes(name.toLowerCase()),
    }));
    this.#isCsv = options.format === 'csv';
    this.#delimiter = options.delimiter.charCodeAt(0);
    this.#quote = options.quote.charCodeAt(0);
    this.#escape = options.escape.charCodeAt(0);
    this.#null = Buffer.from(options.nullText);
    this.#isInHeader = options.header;
  }

  decode(input: Buffer, start: number, rows: RowBuffer): number {
    if (input[start] === BACKSLASH && input[start + 1] === DOT && (input[start + 2] === NEWLINE || input[start + 2] === RETURN)) {
      if (/[^\r\n]/.test(input.toString('latin1', start + 2))) throw badFormat('there is data after the end marker \\.');
      return ENDED;
    }
    const rowStart = rows.length;
    let [at, count] = [start - 1, 0];
    do {
      const from = at + 1;
      rows.reserve(2 * (input.length - at) + 3);
      rows.bytes[rows.length++] = COMMA;
      rows.bytes[rows.length++] = QUOTE;
      const valueStart = rows.length;
      at = this.#isCsv ? this.#copyCsv(input, from, rows) : this.#copyText(input, from, rows);
      if (at >= input.length) return INCOMPLETE;
      if (!this.#isInHeader) this.#endValue(count++, this.#isNull(input, from, at), rows, valueStart);
    } while (input[at] === this.#delimiter);
    if (input[at] === RETURN && ++at === input.length) return INCOMPLETE;
    if (input[at] !== NEWLINE) throw badFormat('a carriage return is neither escaped nor followed by a line feed');
    if (this.#isInHeader) rows.length = rowStart;
    else if (count < this.#columns.length) throw badFormat(`missing data for column "${this.#columns[count]!.name}"`);
    else rows.endRow();
    this.#isInHeader = false;
    return at + 1;
  }

  /** Copies one value. @returns the offset of the delimiter or line end after it */
  #copyText(input: Buffer, from: number, rows: RowBuffer): number {
    const { bytes } = rows;
    let { length } = rows;
    let at = from;
    for (; at < input.length; at++) {
      let byte = input[at]!;
      if (byte === this.#delimiter || byte === NEWLINE || byte === RETURN) break;
      if (byte === BACKSLASH) {
        const next = String.fromCharCode(input[++at] ?? 0);
        const digits =
          next === 'x' || next < '8' ? /^(?:[0-7]{1,3}|x[\da-fA-F]{1,2})/.exec(input.toString('latin1', at, at + 3))?.[0] : undefined;
        byte = digits ? Number(next === 'x' ? `0${digits}` : `0o${digits}`) & 0xff : (ESCAPED[next] ?? next.charCodeAt(0));
        if (digits) at += digits.length - 1;
      }
      if (byte === QUOTE) bytes[length++] = QUOTE;
      bytes[length++] = byte;
    }
    rows.length = length;
    return at;
  }

  #copyCsv(input: Buffer, from: number, rows: RowBuffer): number {
    const { bytes } = rows;
    let { length } = rows;
    let at = from;
    for (let isQuoted = false; at < input.length; at++) {
      let byte = input[at]!;
      if (!isQuoted && (byte === this.#delimiter || byte === NEWLINE || byte === RETURN)) break;
      if (isQuoted && byte === this.#escape && (input[at + 1] === this.#escape || input[at + 1] === this.#quote)) byte = input[++at]!;
      else if (byte === this.#quote) {
        isQuoted = !isQuoted;
        continue;
      }
      if (byte === QUOTE) bytes[length++] = QUOTE;
      bytes[length++] = byte;
    }
    rows.length = length;
    return at;
  }

  #endValue(index: number, isNull: boolean, rows: RowBuffer, start: number): void {
    const column = this.#columns[index];
    if (!column) throw badFormat('extra data after last expected column');
    if (isNull ? !column.forcesNotNull : column.forcesNull && this.#isNull(rows.bytes, start, rows.length)) rows.length = start - 1;
    // A date or time that ends in a letter may have BC or PM.
    else if (column.isConverted || (column.isTime && rows.bytes[rows.length - 1]! > NINE)) {
      const value = Buffer.from(rows.bytes.toString('latin1', start, rows.length).replaceAll('""', '"'), 'latin1');
      rows.length = start - 2;
      rows.addValue(parameterText(value, column.type, false));
    } else rows.bytes[rows.length++] = QUOTE;
  }

  #isNull(bytes: Buffer, start: number, end: number): boolean {
    if (end - start !== this.#null.length) return false;
    for (let at = start; at < end; at++) if (bytes[at] !== this.#null[at - start]) return false;
    return true;
  }
}
