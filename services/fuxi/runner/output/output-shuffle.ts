/**
 * The write side of a shuffle: an attempt's output for the next task. Records are collected in memory, and sorted and spilled to the local disk
 * whenever `memoryBytes` is used up. At the end all spills are merged into one file in Pangu, with one sorted run per partition. With `combine:
 * 'sum'`, memory holds one number per key instead of records.
 */

import { DECIMAL_BYTES_MAX, parseDecimal, writeDecimal } from '../../../datasets/core/bytes.ts';
import type { Cursor } from '../../../datasets/core/cursor.ts';
import { allocate, borrow, giveBack } from '../../../datasets/core/memory.ts';
import type { PanguFile } from '../../../pangu/contract.ts';
import { FuxiError } from '../../contract.ts';
import { type Combine, combineCursor } from '../../core/records/combine.ts';
import type { KeyGroups } from '../../core/records/key-groups.ts';
import { bufferedRecords, summedRecords } from '../../core/records/memory-cursors.ts';
import { mergeCursors } from '../../core/records/merge.ts';
import { Sampler } from '../../core/records/sampled-file.ts';
import { encodeShuffle, type RunExtent } from '../../core/records/shuffle-file.ts';
import { SortBuffer } from '../../core/records/sort-buffer.ts';
import { SumTable } from '../../core/records/sum-table.ts';
import { readSizePerRun, ScratchFile } from '../local-runs.ts';
import { type AttemptOutput, type OutputCounts, withWriteErrors } from './output.ts';

export interface ShuffleOutputOptions {
  file: PanguFile;
  partitions: number;
  /** Memory for records that wait to be sorted. */
  memoryBytes: number;
  /** Use pooled buffers. Not for a user's module, whose `combine` may keep references to the values that it gets. */
  reuseMemory?: boolean;
  /** Directory for spills. */
  scratch: string;
  combine?: 'sum' | Combine;
  /** Set for a range shuffle: there is one partition, and the file has samples of its keys. */
  sampled?: boolean;
}

export class ShuffleOutput implements AttemptOutput {
  readonly full = false;
  readonly #options: ShuffleOutputOptions;
  readonly #table: SumTable | undefined;
  readonly #buffer: SortBuffer;
  #arena: Uint8Array | undefined;
  readonly #combine: Combine | undefined;
  readonly #spills: { file: ScratchFile; runs: RunExtent[] }[] = [];
  readonly #digits = allocate(DECIMAL_BYTES_MAX);

  constructor(options: ShuffleOutputOptions) {
    const { combine, memoryBytes, partitions, reuseMemory } = options;
    this.#options = options;
    this.#table = combine === 'sum' ? new SumTable(memoryBytes) : undefined;
    this.#arena = reuseMemory ? borrow(Math.floor(memoryBytes)) : undefined;
    this.#buffer = new SortBuffer(partitions, memoryBytes, this.#arena);
    this.#combine = combine === 'sum' ? sumOf : combine;
  }

  get spills(): number {
    return this.#spills.length;
  }

  record(key: Uint8Array, keyStart: number, keyEnd: number, value: Uint8Array, valueStart: number, valueEnd: number): void {
    if (this.#table) {
      const number = parseDecimal(value, valueStart, valueEnd);
      if (Number.isNaN(number)) throw notSummable(Buffer.from(value.subarray(valueStart, valueEnd)).toString());
      return this.number(key, keyStart, keyEnd, number);
    }
    if (this.#buffer.add(key, keyStart, keyEnd, value, valueStart, valueEnd)) return;
    this.#spill();
    this.#buffer.add(key, keyStart, keyEnd, value, valueStart, valueEnd);
  }

  number(key: Uint8Array, keyStart: number, keyEnd: number, value: number): void {
    if (!this.#table) return this.record(key, keyStart, keyEnd, this.#digits, 0, writeDecimal(value, this.#digits, 0));
    if (this.#table.add(key, keyStart, keyEnd, value)) return;
    this.#spill();
    this.#table.add(key, keyStart, keyEnd, value);
  }

  async drain(): Promise<void> {}

  async close(): Promise<OutputCounts> {
    const { file, partitions, sampled } = this.#options;
    if (this.#spills.length > 0) this.#spill();
    const records = this.#spills.length > 0 ? this.#merged() : this.#inMemory();
    const encoded = encodeShuffle(partitions, records, sampled ? new Sampler() : undefined);
    for (let step = encoded.next(); ; step = encoded.next()) {
      if (step.done) {
        await withWriteErrors(file, () => file.close());
        this.#release();
        return { bytesOut: step.value.bytes, recordsOut: step.value.runs.reduce((sum, run) => sum + run.records, 0) };
      }
      const block = step.value;
      if (block.length > 0) await withWriteErrors(file, () => file.write(block));
    }
  }

  async abort(): Promise<void> {
    this.#release();
    await this.#options.file.abort();
  }

  /** The records in memory, by partition. */
  #inMemory(): (partition: number) => Cursor {
    if (this.#table) {
      const table = this.#table;
      const order = table.sort(this.#options.partitions);
      return (partition) => summedRecords(table, order, partition, (sum) => refuseSum(sum));
    }
    const order = this.#buffer.sort();
    const combine = this.#combine;
    return (partition) => {
      const records = bufferedRecords(this.#buffer, order, partition);
      return combine ? combineCursor(records, combine) : records;
    };
  }

  /** The merged records of all spills, by partition. Spills are in chronological order, so records with the same key keep their order. */
  #merged(): (partition: number) => Cursor {
    const readBytes = readSizePerRun(this.#spills.length, this.#options.memoryBytes);
    const combine = this.#combine;
    return (partition) => {
      const runs = this.#spills.map(({ file, runs }) => {
        const { offset, length } = runs[partition]!;
        return file.cursor(offset, length, readBytes);
      });
      return combine ? combineCursor(mergeCursors(runs), combine) : mergeCursors(runs);
    };
  }

  #spill(): void {
    const spill = { file: new ScratchFile(this.#options.scratch), runs: [] as RunExtent[] };
    this.#spills.push(spill); // add it before writing, so that it is closed even if writing fails
    const encoded = encodeShuffle(this.#options.partitions, this.#inMemory());
    let written = 0;
    for (let step = encoded.next(); ; step = encoded.next()) {
      if (step.done) {
        spill.runs = step.value.runs;
        break;
      }
      spill.file.write(step.value, written);
      written += step.value.length;
    }
    this.#table?.clear();
    this.#buffer.clear();
  }

  #release(): void {
    if (this.#arena) giveBack(this.#arena);
    this.#arena = undefined;
    for (const { file } of this.#spills) file.close();
  }
}

const digits = allocate(DECIMAL_BYTES_MAX);

/** Implements `combine: 'sum'` for keys that occur in several spills. */
function sumOf(group: KeyGroups): Uint8Array {
  const sum = group.sum();
  if (!Number.isSafeInteger(sum)) refuseSum(sum);
  return digits.subarray(0, writeDecimal(sum, digits, 0));
}

function refuseSum(sum: number): never {
  throw notSummable(String(sum));
}

function notSummable(value: string): FuxiError {
  return new FuxiError('ProgramFailed', `combine "sum" needs whole numbers below 2^53, not ${value.slice(0, 100)}`);
}
