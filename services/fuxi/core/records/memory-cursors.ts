/** Cursors over a map program's records that are still in memory (in the buffer `arena`), in key order, one shuffle partition at a time. */
import { DECIMAL_BYTES_MAX, writeDecimal } from '../../../datasets/core/bytes.ts';
import { BaseCursor, type Cursor } from '../../../datasets/core/cursor.ts';
import { allocate } from '../../../datasets/core/memory.ts';
import type { SortBuffer } from './sort-buffer.ts';
import type { KeyOrder } from './sort-keys.ts';
import type { SumTable } from './sum-table.ts';

export function bufferedRecords(buffer: SortBuffer, { order, starts }: KeyOrder, partition: number): Cursor {
  return new BufferCursor(buffer, order, starts[partition]!, starts[partition + 1]!);
}

/** For a program that sums its values by key: one record per key. `onInvalidSum` is called if a sum is not a whole number below 2^53. */
export function summedRecords(table: SumTable, sorted: SortedTable, partition: number, onInvalidSum: (sum: number) => never): Cursor {
  return new TableCursor(table, sorted, partition, onInvalidSum);
}

type SortedTable = ReturnType<SumTable['sort']>;

class BufferCursor extends BaseCursor {
  readonly #buffer: SortBuffer;
  readonly #order: Uint32Array;
  #at: number;
  readonly #end: number;

  constructor(buffer: SortBuffer, order: Uint32Array, first: number, end: number) {
    super();
    this.#buffer = buffer;
    this.#order = order;
    this.#at = first;
    this.#end = end;
    this.key = buffer.arena;
    this.value = buffer.arena;
  }

  next(): boolean {
    if (this.#at >= this.#end) return false;
    const entry = this.#order[this.#at++]!;
    this.keyStart = this.#buffer.offsets[entry]!;
    this.keyEnd = this.keyStart + this.#buffer.keyLengths[entry]!;
    this.valueStart = this.keyEnd;
    this.valueEnd = this.valueStart + this.#buffer.valueLengths[entry]!;
    return true;
  }
}

class TableCursor extends BaseCursor {
  readonly #table: SumTable;
  readonly #sorted: SortedTable;
  #at: number;
  readonly #past: number;
  readonly #onInvalidSum: (sum: number) => never;

  constructor(table: SumTable, sorted: SortedTable, partition: number, onInvalidSum: (sum: number) => never) {
    super();
    this.#table = table;
    this.#sorted = sorted;
    this.#at = sorted.starts[partition]!;
    this.#past = sorted.starts[partition + 1]!;
    this.#onInvalidSum = onInvalidSum;
    this.key = table.records;
    this.value = allocate(DECIMAL_BYTES_MAX);
  }

  next(): boolean {
    if (this.#at >= this.#past) return false;
    const entry = this.#sorted.order[this.#at++]!;
    this.keyStart = this.#sorted.offsets[entry]!;
    this.keyEnd = this.keyStart + this.#sorted.lengths[entry]!;
    const sum = this.#table.sumAt(this.keyStart);
    if (!Number.isSafeInteger(sum)) this.#onInvalidSum(sum);
    this.valueEnd = writeDecimal(sum, this.value, 0);
    return true;
  }
}
