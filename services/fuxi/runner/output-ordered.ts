/** Output for a pipe `one-to-one`: a shuffle file whose only partition has the records in the order in which they were written. */
import type { PanguFile } from '../../pangu/contract.ts';
import { RECORD_HEADER_BYTES_MAX, writeRecord } from '../core/run.ts';
import { encodeTail } from '../core/shuffle-file.ts';
import { BlockOutput } from './output-blocks.ts';

export class OrderedOutput extends BlockOutput {
  /** See `OneOutput.verbatim`. */
  readonly isVerbatim: boolean;

  constructor(file: PanguFile, isVerbatim: boolean) {
    super(file);
    this.isVerbatim = isVerbatim;
  }

  record(key: Uint8Array, keyStart: number, keyEnd: number, value: Uint8Array, valueStart: number, valueEnd: number): void {
    const length = RECORD_HEADER_BYTES_MAX + keyEnd - keyStart + valueEnd - valueStart;
    if (this.used + length > this.block.length) this.startBlock(length);
    this.used = writeRecord(key, keyStart, keyEnd, value, valueStart, valueEnd, this.block, this.used);
    this.recordsOut++;
  }

  protected override tail(recordBytes: number): Uint8Array {
    return encodeTail([{ offset: 0, length: recordBytes, records: this.recordsOut }], recordBytes);
  }
}
