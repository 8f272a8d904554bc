/** Converts between records and the lines that commands read and write. */

import type { RecordFormat } from '../../datasets/contract.ts';
import { countNewlines } from '../../datasets/core/bytes.ts';
import type { Cursor } from '../../datasets/core/cursor.ts';
import type { Piece } from '../../datasets/files/input-files.ts';
import type { InputCounts } from '../../datasets/files/open-input.ts';
import { FuxiError } from '../contract.ts';
import { Groups } from '../core/groups.ts';
import { encodeLines, keyEndOf } from '../core/key-value-line.ts';
import { LineEnds } from '../core/line-ends.ts';
import { createCutter } from '../core/record-cutter.ts';
import type { AttemptOutput } from './output.ts';

const NEWLINE = 0x0a;
const RETURN = 0x0d;

/**
 * Passes records on unchanged, except for line ends: `\r\n` becomes `\n`, and a missing `\n` at the end of a file is added, so that the last line does not
 * run into the first line of the next file.
 */
export async function* piecesForCommand(
  pieces: AsyncIterable<Piece>,
  format: RecordFormat,
  counts: InputCounts,
): AsyncGenerator<Uint8Array> {
  let open = false;
  const newline = Uint8Array.of(NEWLINE);
  const lineEnds = new LineEnds();
  for await (const { block, start, end, first } of pieces) {
    if (first) lineEnds.end();
    if (first && open) {
      counts.recordsIn++;
      yield newline;
    }
    counts.bytesIn += end - start;
    let bytes = block.subarray(start, end);
    if (format.kind === 'lines') {
      bytes = lineEnds.feed(bytes);
      if (bytes.length === 0) continue;
      counts.recordsIn += countNewlines(bytes, 0, bytes.length);
      open = bytes.at(-1) !== NEWLINE;
    } else {
      counts.recordsIn = Math.floor(counts.bytesIn / format.bytes);
    }
    yield bytes;
  }
  if (open) {
    counts.recordsIn++;
    yield newline;
  }
}

/** Passes all bytes on unchanged. */
export async function* bytesOf(pieces: AsyncIterable<Piece>, counts: InputCounts): AsyncGenerator<Uint8Array> {
  for await (const { block, start, end } of pieces) {
    counts.bytesIn += end - start;
    yield block.subarray(start, end);
  }
}

/** Encodes each record of a partition as a line. See key-value-line.ts for `isVerbatim`. */
export function* groupsForCommand(cursor: Cursor, counts: InputCounts, isVerbatim: boolean): Generator<Uint8Array> {
  const groups = new Groups(cursor);
  const refuse = (): never => {
    throw new FuxiError(
      'InputCorrupt',
      'a command cannot read a key with a tab or newline, or a value with a newline; use a module instead',
    );
  };
  for (const block of encodeLines(groups, refuse, isVerbatim)) {
    counts.recordsIn = groups.records;
    counts.bytesIn = groups.bytes;
    yield block;
  }
}

/** Cuts standard output into lines, and lines into keys and values. */
export class CommandRecords {
  readonly #cutter = createCutter({ kind: 'lines' });
  readonly #output: AttemptOutput;
  readonly #isVerbatim: boolean;

  /** @param isVerbatim the records keep all bytes of their lines */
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
      // The cutter ends a line before its `\r`.
      const end = this.#isVerbatim && buffer[cutter.end] === RETURN ? cutter.end + 1 : cutter.end;
      const tab = keyEndOf(buffer, start, end);
      // The reader adds no tab before an empty value, so that tab stays in the key.
      const keyEnd = this.#isVerbatim && tab === end - 1 ? end : tab;
      this.#output.record(buffer, start, keyEnd, buffer, Math.min(keyEnd + 1, end), end);
    }
  }
}
