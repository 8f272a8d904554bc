/** An attempt's output to a file of the job's result: `key\tvalue\n` for each record of a module, or the unchanged bytes of a command. */
import { createHash } from 'node:crypto';
import { copyBytes, countNewlines } from '../../../datasets/core/bytes.ts';
import { BlockOutput } from './output-blocks.ts';

const TAB = 0x09;
const NEWLINE = 0x0a;

export class FilesOutput extends BlockOutput {
  protected override readonly hash = createHash('sha256');

  record(key: Uint8Array, keyStart: number, keyEnd: number, value: Uint8Array, valueStart: number, valueEnd: number): void {
    const length = keyEnd - keyStart + valueEnd - valueStart + 2;
    if (this.used + length > this.block.length) this.startBlock(length);
    const block = this.block;
    let at = copyBytes(key, keyStart, keyEnd, block, this.used);
    if (valueEnd > valueStart) {
      block[at++] = TAB;
      at = copyBytes(value, valueStart, valueEnd, block, at);
    }
    block[at++] = NEWLINE;
    this.used = at;
    this.recordsOut++;
  }

  /** Appends key and value as they are, without a tab between them. */
  joined(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
    newline: boolean,
  ): void {
    const length = keyEnd - keyStart + valueEnd - valueStart + 1;
    if (this.used + length > this.block.length) this.startBlock(length);
    this.used = copyBytes(key, keyStart, keyEnd, this.block, this.used);
    this.used = copyBytes(value, valueStart, valueEnd, this.block, this.used);
    if (newline) this.block[this.used++] = NEWLINE;
    this.recordsOut++;
  }

  /** Appends output of a command or a query unchanged. */
  raw(bytes: Uint8Array, records = countNewlines(bytes, 0, bytes.length)): void {
    if (this.used + bytes.length > this.block.length) this.startBlock(bytes.length);
    this.block.set(bytes, this.used);
    this.used += bytes.length;
    this.recordsOut += records;
  }
}
