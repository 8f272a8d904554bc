/**
 * Runs the built-in operator `sort`, which is two tasks with a range shuffle between them. The first (`sort`) computes each record's key, and lets
 * the shuffle output sort the records. The second (`merge`) merges one range of keys and writes the records without their keys.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { RecordFormat } from '../../../datasets/contract.ts';
import { equalBytes } from '../../../datasets/core/bytes.ts';
import type { Cursor } from '../../../datasets/core/cursor.ts';
import { NO_BYTES } from '../../../datasets/core/memory.ts';
import type { InputSlice } from '../../../datasets/files/input-files.ts';
import type { InputCounts, OpenInput } from '../../../datasets/files/open-input.ts';
import { FuxiError, type SortProgram } from '../../contract.ts';
import { KeyMaker, prefixLength } from '../../core/records/comparable-key.ts';
import type { KeyGroups } from '../../core/records/key-groups.ts';
import { createCutter, type RecordCutter } from '../../core/records/record-cutter.ts';
import type { AttemptOutput } from '../output/output.ts';
import { FilesOutput } from '../output/output-files.ts';
import type { PreparedProgram } from '../runner-services.ts';

const RECORDS_PER_TURN = 1 << 16;

export function prepareSort({ kind, order, format }: SortProgram): PreparedProgram {
  if (kind === 'sort') {
    return {
      ...(order.unique ? { combine: firstValue } : {}),
      async run(input, output, counts) {
        if (input.kind !== 'files') throw new FuxiError('InvalidJob', '"sort" reads files');
        await sortParts(input, prefixLength(order), new KeyMaker(order), output, counts);
      },
    };
  }
  return {
    async run(input, output, counts) {
      if (input.kind !== 'shuffle' || !(output instanceof FilesOutput))
        throw new FuxiError('InvalidJob', '"merge" reads a shuffle and writes files');
      const withKey = prefixLength(order) !== undefined;
      await mergeParts(input.cursor, { withKey, unique: order.unique, lines: format.kind === 'lines' }, output, counts);
    },
  };
}

async function sortParts(
  { pieces, format }: OpenInput & { kind: 'files' },
  prefix: number | undefined,
  keys: KeyMaker,
  output: AttemptOutput,
  counts: InputCounts,
): Promise<void> {
  // The cast is safe, because core/document/connect-pipes.ts refuses other formats.
  await cutRecords(pieces, format as RecordFormat, counts, ({ buffer, start, end }) => {
    if (prefix === undefined) {
      const keyLength = keys.make(buffer, start, end);
      output.record(keys.bytes, 0, keyLength, buffer, start, end);
    } else {
      const keyEnd = Math.min(start + prefix, end);
      output.record(buffer, start, keyEnd, buffer, keyEnd, end);
    }
  });
}

/** Writes the merged records. `withKey`: the key is the start of the record, so it is written too. `lines`: the records are lines. */
async function mergeParts(
  cursor: Cursor,
  { withKey, unique, lines }: { withKey: boolean; unique: boolean; lines: boolean },
  output: FilesOutput,
  counts: InputCounts,
): Promise<void> {
  let last = NO_BYTES;
  let [lastStart, lastEnd] = [0, -1];
  while (cursor.next()) {
    const { key, keyStart, keyEnd, value, valueStart, valueEnd } = cursor;
    counts.recordsIn++;
    counts.bytesIn += keyEnd - keyStart + valueEnd - valueStart;
    if (counts.recordsIn % RECORDS_PER_TURN === 0) await nextTurn();
    if (unique) {
      if (equalBytes(last, lastStart, lastEnd, key, keyStart, keyEnd)) continue;
      [last, lastStart, lastEnd] = [key, keyStart, keyEnd];
    }
    output.joined(key, keyStart, withKey ? keyEnd : keyStart, value, valueStart, valueEnd, lines);
    if (output.full) await output.drain();
  }
}

/** Combines records with the same key: only the first value is kept. */
function firstValue(group: KeyGroups): Uint8Array {
  group.nextValue();
  return group.value.subarray(group.valueStart, group.valueEnd);
}

/** Splits the input into records, and calls `take` with the cutter positioned on each. `runMap` is the variant for asynchronous programs. */
async function cutRecords(
  pieces: AsyncIterable<InputSlice>,
  format: RecordFormat,
  counts: InputCounts,
  take: (record: RecordCutter) => void,
): Promise<void> {
  let cutter = createCutter(format);
  const cut = (): void => {
    while (cutter.next()) {
      counts.recordsIn++;
      take(cutter);
    }
  };
  const endRange = (): void => {
    const incompleteBytes = cutter.finish();
    if (incompleteBytes > 0) throw new FuxiError('InputCorrupt', `the input ends with an incomplete record of ${incompleteBytes} bytes`);
    cut();
    cutter = createCutter(format);
  };
  for await (const { block, start, end, first } of pieces) {
    if (first) endRange();
    counts.bytesIn += end - start;
    cutter.feed(block, start, end);
    cut();
  }
  endRange();
}
