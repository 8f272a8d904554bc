/** Converts a task's input to the standard input of its command, and the command's standard output to key-value records. */

import type { RecordFormat } from '../../../datasets/contract.ts';
import { countNewlines } from '../../../datasets/core/bytes.ts';
import type { Cursor } from '../../../datasets/core/cursor.ts';
import type { InputSlice } from '../../../datasets/files/input-files.ts';
import type { InputCounts } from '../../../datasets/files/open-input.ts';
import { FuxiError } from '../../contract.ts';
import { KeyGroups } from '../../core/records/key-groups.ts';
import { encodeLines, keyEndOf } from '../../core/records/key-value-line.ts';
import { LineEnds } from '../../core/records/line-ends.ts';
import { createCutter } from '../../core/records/record-cutter.ts';
import type { AttemptOutput } from '../output/output.ts';

const NEWLINE = 0x0a;
const RETURN = 0x0d;

/**
 * Yields input files as a command's stdin. `pieces` are their blocks, and `first` marks the start of a file range. Only line ends change: `\r\n`
 * becomes `\n`, and a missing `\n` at the end of a file is added, so that its last line does not run into the next file's first.
 */
export async function* stdinFromFiles(
  pieces: AsyncIterable<InputSlice>,
  format: RecordFormat,
  counts: InputCounts,
): AsyncGenerator<Uint8Array> {
  let isLineUnterminated = false;
  const newline = Uint8Array.of(NEWLINE);
  const lineEnds = new LineEnds();
  for await (const { block, start, end, first } of pieces) {
    if (first) lineEnds.end();
    if (first && isLineUnterminated) {
      counts.recordsIn++;
      yield newline;
    }
    counts.bytesIn += end - start;
    let bytes = block.subarray(start, end);
    if (format.kind === 'lines') {
      bytes = lineEnds.feed(bytes);
      if (bytes.length === 0) continue;
      counts.recordsIn += countNewlines(bytes, 0, bytes.length);
      isLineUnterminated = bytes.at(-1) !== NEWLINE;
    } else {
      counts.recordsIn = Math.floor(counts.bytesIn / format.bytes);
    }
    yield bytes;
  }
  if (isLineUnterminated) {
    counts.recordsIn++;
    yield newline;
  }
}

export async function* bytesOf(pieces: AsyncIterable<InputSlice>, counts: InputCounts): AsyncGenerator<Uint8Array> {
  for await (const { block, start, end } of pieces) {
    counts.bytesIn += end - start;
    yield block.subarray(start, end);
  }
}

/** Encodes shuffle records as `key\tvalue` lines. `isVerbatim`: restore the lines exactly as an upstream command wrote them. */
export function* stdinFromShuffle(cursor: Cursor, counts: InputCounts, isVerbatim: boolean): Generator<Uint8Array> {
  const groups = new KeyGroups(cursor);
  const rejectRecord = (): never => {
    throw new FuxiError(
      'InputCorrupt',
      'a command cannot read a key with a tab or newline, or a value with a newline; use a module instead',
    );
  };
  for (const block of encodeLines(groups, rejectRecord, isVerbatim)) {
    counts.recordsIn = groups.records;
    counts.bytesIn = groups.bytes;
    yield block;
  }
}

/** Cuts standard output into lines, and lines into keys and values. */
export class StdoutRecordParser {
  readonly #cutter = createCutter({ kind: 'lines' });
  readonly #output: AttemptOutput;
  readonly #isVerbatim: boolean;

  /** @param isVerbatim keep every byte of each line, so that the next task's command gets the same line */
  constructor(output: AttemptOutput, isVerbatim: boolean) {
    this.#output = output;
    this.#isVerbatim = isVerbatim;
  }

  feed(bytes: Uint8Array): void {
    this.#cutter.feed(bytes, 0, bytes.length);
    this.#cut();
  }

  finish(): void {
    this.#cutter.finish();
    this.#cut();
  }

  #cut(): void {
    const cutter = this.#cutter;
    while (cutter.next()) {
      const { buffer, start } = cutter;
      // The cutter leaves a line's final `\r` out, but a verbatim line must include it.
      const end = this.#isVerbatim && buffer[cutter.end] === RETURN ? cutter.end + 1 : cutter.end;
      const tab = keyEndOf(buffer, start, end);
      // Keep a trailing tab as part of the key, because `encodeLines` writes no tab before an empty verbatim value.
      const keyEnd = this.#isVerbatim && tab === end - 1 ? end : tab;
      this.#output.record(buffer, start, keyEnd, buffer, Math.min(keyEnd + 1, end), end);
    }
  }
}
