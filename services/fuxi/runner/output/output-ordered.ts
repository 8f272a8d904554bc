/** An attempt's output for a `one-to-one` pipe: a shuffle file with a single partition, whose records stay in the order of writing. */
import type { PanguFile } from '../../../pangu/contract.ts';
import { encodeTail } from '../../core/records/shuffle-file.ts';
import { RECORD_HEADER_BYTES_MAX, writeRecord } from '../../core/records/sorted-run.ts';
import { BlockOutput } from './output-blocks.ts';

export class OrderedOutput extends BlockOutput {
  /** Whether a command reads the records, so that each line must keep all its bytes, such as a `\r` or a tab at its end. */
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
