/** Calls a user's module for each record or key of an attempt. Only returned promises are awaited, so a synchronous program costs one call each. */

import { isUtf8 } from 'node:buffer';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { RecordFormat } from '../../../datasets/contract.ts';
import type { Cursor } from '../../../datasets/core/cursor.ts';
import { invalidText, type TextRange, zeroByte } from '../../../datasets/core/invalid-text.ts';
import type { InputSlice } from '../../../datasets/files/input-files.ts';
import type { InputCounts } from '../../../datasets/files/open-input.ts';
import { FuxiError } from '../../contract.ts';
import { KeyGroups } from '../../core/records/key-groups.ts';
import { createCutter } from '../../core/records/record-cutter.ts';
import type { InputRecord, MapProgram, ProgramContext, ReduceProgram, SourceProgram } from '../../sdk.d.ts';
import { type WholeFile, wholeFiles } from '../input/whole-files.ts';
import type { AttemptOutput } from '../output/output.ts';
import { emitTo } from './emit.ts';
import { bufferView, GroupValues } from './group-values.ts';

/** How often a synchronous program is interrupted for the event loop, which writes output in the background and reports progress. */
const TURN_MS = 50;
const GROUPS_PER_CLOCK_CHECK = 256;

/** The `cutter` splits the input's bytes into records. A piece with `first` starts a new byte range, so no record continues into it. */
export async function runMap(
  program: MapProgram,
  pieces: AsyncIterable<InputSlice>,
  format: RecordFormat,
  output: AttemptOutput,
  context: ProgramContext,
  counts: InputCounts,
): Promise<void> {
  const emit = emitTo(output);
  let cutter = createCutter(format);
  let origin: RecordOrigin;
  let line = 0;
  await program.setup?.(context);

  const mapRecords = async (): Promise<void> => {
    while (cutter.next()) {
      counts.recordsIn++;
      const pending = program.map(new CutRecord(cutter.buffer, cutter.start, cutter.end, origin, ++line), emit, context);
      if (pending !== undefined) await pending;
      if (output.full) await output.drain();
    }
  };
  const endRange = async (): Promise<void> => {
    const incompleteBytes = cutter.finish();
    if (incompleteBytes > 0) throw new FuxiError('InputCorrupt', `the input ends with an incomplete record of ${incompleteBytes} bytes`);
    await mapRecords();
    cutter = createCutter(format);
  };
  for await (const piece of pieces) {
    if (piece.first) {
      await endRange();
      origin = { path: piece.path, offset: piece.offset, isLines: format.kind === 'lines', isText: piece.isText === true };
      line = 0;
    }
    counts.bytesIn += piece.end - piece.start;
    cutter.feed(piece.block, piece.start, piece.end);
    await mapRecords();
  }
  await endRange();
  await program.finish?.(emit, context);
}

/** Like `runMap`, but each record is a whole file. */
export async function runMapOfFiles(
  program: MapProgram,
  pieces: AsyncIterable<InputSlice>,
  output: AttemptOutput,
  context: ProgramContext,
  counts: InputCounts,
  fileMiBMax: number,
): Promise<void> {
  const emit = emitTo(output);
  await program.setup?.(context);
  for await (const file of wholeFiles(pieces)) {
    const bytes = await readWhole(file, fileMiBMax);
    const record = new CutRecord(bytes, 0, bytes.length, { path: file.path, isLines: false, isText: false }, 1);
    counts.recordsIn++;
    counts.bytesIn += record.end;
    const pending = program.map(record, emit, { ...context, input: file.path });
    if (pending !== undefined) await pending;
    if (output.full) await output.drain();
  }
  await program.finish?.(emit, context);
}

async function readWhole({ path, pieces }: WholeFile, mibMax: number): Promise<Buffer> {
  const blocks: Uint8Array[] = [];
  let bytes = 0;
  for await (const { block, start, end } of pieces) {
    blocks.push(block.subarray(start, end));
    bytes += end - start;
    if (bytes > mibMax * 2 ** 20)
      throw new FuxiError(
        'InvalidJob',
        `${path} has more than ${mibMax} MiB, a quarter of "resources.memoryMiB"; give the task more, or use a command`,
      );
  }
  return Buffer.concat(blocks);
}

export async function runReduce(
  program: ReduceProgram,
  cursor: Cursor,
  output: AttemptOutput,
  context: ProgramContext,
  counts: InputCounts,
): Promise<void> {
  const emit = emitTo(output);
  const groups = new KeyGroups(cursor);
  let yieldedAtMs = performance.now();
  await program.setup?.(context);
  for (let number = 1; groups.next(); number++) {
    const values = new GroupValues(groups);
    const pending = program.reduce(bufferView(groups.key, groups.keyStart, groups.keyEnd), values, emit, context);
    if (pending !== undefined) await pending;
    values.close();
    if (output.full) await output.drain();
    if (number % GROUPS_PER_CLOCK_CHECK === 0 && performance.now() - yieldedAtMs > TURN_MS) {
      await nextTurn();
      yieldedAtMs = performance.now();
    }
    counts.recordsIn = groups.records;
    counts.bytesIn = groups.bytes;
  }
  counts.recordsIn = groups.records;
  counts.bytesIn = groups.bytes;
  await program.finish?.(emit, context);
}

export async function runSource(program: SourceProgram, output: AttemptOutput, context: ProgramContext): Promise<void> {
  const emit = emitTo(output);
  await program.setup?.(context);
  await program.run(emit, context);
  await program.finish?.(emit, context);
}

interface RecordOrigin extends TextRange {
  isLines: boolean;
  /** The range has been checked to be UTF-8. */
  isText: boolean;
}

/** Each record is a separate object, because a program may use it after an `await`. */
export class CutRecord implements InputRecord {
  readonly buffer: Uint8Array;
  readonly start: number;
  readonly end: number;
  readonly #origin: RecordOrigin;
  /** Its position in the range, from 1. */
  readonly #line: number;

  constructor(buffer: Uint8Array, start: number, end: number, origin: RecordOrigin, line: number) {
    this.buffer = buffer;
    this.start = start;
    this.end = end;
    this.#origin = origin;
    this.#line = line;
  }

  bytes(): Buffer {
    return bufferView(this.buffer, this.start, this.end);
  }

  toString(): string {
    const text = this.bytes().toString('utf8');
    const { path, offset, isLines, isText } = this.#origin;
    if (isText) return text;
    if (isLines && this.#line === 1 && !offset && text.includes('\0')) throw zeroByte(path);
    // Only text with a replacement character needs the slower check.
    if (!text.includes('\uFFFD') || isUtf8(this.bytes())) return text;
    if (isLines) throw invalidText(this.#origin, this.#line, 'utf-8', 'default');
    throw new FuxiError('InputCorrupt', `a record of ${path} is not UTF-8 text, so it has no string; decode its bytes() in the module`);
  }
}
