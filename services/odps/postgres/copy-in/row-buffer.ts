import { PostgresError } from '../postgres-error.ts';

export const [COMMA, QUOTE, NEWLINE] = [0x2c, 0x22, 0x0a];
/** Results of `RowDecoder.decode`: the row continues in later data; the data has ended with its end marker. */
export const [INCOMPLETE, ENDED] = [-1, -2];

export interface RowDecoder {
  /** Converts the row that begins at `start`. @returns the offset of the next row, INCOMPLETE or ENDED */
  decode(input: Buffer, start: number, rows: RowBuffer): number;
}

export const badFormat = (message: string): PostgresError => new PostgresError('badCopyFormat', message);

/** Collects rows in the engine's format (`CopyInput`). For speed, decoders may write into reserved `bytes` themselves. */
export class RowBuffer {
  bytes = Buffer.allocUnsafe(0);
  length = 0;

  reserve(count: number): void {
    if (this.length + count > this.bytes.length)
      this.bytes = Buffer.concat([this.bytes.subarray(0, this.length)], 2 * (this.length + count));
  }

  addValue(text: string | null): void {
    const field = text === null ? ',' : `,"${text.replaceAll('"', '""')}"`;
    this.reserve(3 * field.length);
    this.length += this.bytes.write(field, this.length);
  }

  endRow(): void {
    this.reserve(1);
    this.bytes[this.length++] = NEWLINE;
  }

  take(): Buffer {
    const taken = Buffer.from(this.bytes.subarray(0, this.length));
    this.length = 0;
    return taken;
  }
}
