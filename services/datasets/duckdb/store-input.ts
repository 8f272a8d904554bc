/**
 * Writes an instance's input to the local disk, where DuckDB can scan it in parallel and repeatedly. The input arrives as `pieces`: consecutive
 * slices of the input files. A piece with `first` starts a new file or split.
 */
import { isUtf8 } from 'node:buffer';
import { closeSync, openSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { DatasetError } from '../contract.ts';
import { countNewlines } from '../core/bytes.ts';
import type { Cursor } from '../core/cursor.ts';
import { NO_BYTES } from '../core/memory.ts';
import type { InputSlice } from '../files/input-files.ts';
import type { InputCounts } from '../files/open-input.ts';
import { TextTable } from './text-table.ts';

/** Yield to the event loop this often, so that progress gets reported. */
const ROWS_PER_TURN = 1 << 16;
const NEWLINE = 0x0a;
const CARRIAGE_RETURN = 0x0d;
const LINES_BYTES = 1 << 16;
const EXAMPLE_BYTES = 60;

type Pieces = AsyncIterable<InputSlice>;

/**
 * Stores UTF-8 as a table with one column, `lines`. Each value holds many lines, since DuckDB splits them five times as fast as JavaScript. As for
 * other programs, a line ends with `\n` or `\r\n`, which is optional at the end of a file.
 */
export async function storeLines(pieces: Pieces, path: string, counts: InputCounts): Promise<void> {
  const table = new TextTable(path, ['lines']);
  /** The beginning of a line that continues in the next block. */
  let rest: Uint8Array[] = [];
  const add = (end: Uint8Array): void => {
    const text = rest.length === 0 ? end : Buffer.concat([...rest, end]);
    rest = [];
    const lines = text.includes(CARRIAGE_RETURN) ? withoutReturns(text) : text;
    counts.recordsIn += countNewlines(lines, 0, lines.length) + 1;
    table.add(0, lines, 0, lines.length);
    table.endRow();
  };
  for await (const { block, start, end, first } of pieces) {
    if (first && rest.length > 0) add(NO_BYTES);
    counts.bytesIn += end - start;
    for (let at = start; at < end; ) {
      const last = block.subarray(at, Math.min(end, at + LINES_BYTES)).lastIndexOf(NEWLINE);
      const newline = last < 0 ? block.subarray(at, end).indexOf(NEWLINE) : last;
      if (newline < 0) {
        rest.push(block.subarray(at, end));
        break;
      }
      add(block.subarray(at, at + newline));
      at += newline + 1;
    }
  }
  if (rest.length > 0) add(NO_BYTES);
  table.close();
}

const withoutReturns = (lines: Uint8Array): Uint8Array =>
  Buffer.from(
    Buffer.from(lines)
      .toString('latin1')
      .replace(/\r(?=\n|$)/g, ''),
    'latin1',
  );

/** Stores shuffle records as a table with the columns `key` and `value`. */
export async function storePairs(cursor: Cursor, path: string, counts: InputCounts): Promise<void> {
  const table = new TextTable(path, ['key', 'value']);
  const add = (column: number, bytes: Uint8Array, start: number, end: number): void => {
    if (!isText(bytes, start, end)) throw notText(bytes.subarray(start, end));
    table.add(column, bytes, start, end);
  };
  while (cursor.next()) {
    add(0, cursor.key, cursor.keyStart, cursor.keyEnd);
    add(1, cursor.value, cursor.valueStart, cursor.valueEnd);
    table.endRow();
    if (counts.recordsIn++ % ROWS_PER_TURN === 0) await nextTurn();
    counts.bytesIn += cursor.keyEnd - cursor.keyStart + cursor.valueEnd - cursor.valueStart;
  }
  table.close();
}

/** Most keys and values are short and ASCII, for which a loop is faster than a call. */
function isText(bytes: Uint8Array, start: number, end: number): boolean {
  let at = start;
  while (at < end && bytes[at]! < 0x80) at++;
  return at === end || isUtf8(bytes.subarray(at, end));
}

const notText = (bytes: Uint8Array): DatasetError =>
  new DatasetError(
    'InputCorrupt',
    `a key or value of the shuffle, ${JSON.stringify(Buffer.from(bytes).toString('utf8', 0, EXAMPLE_BYTES))}, is not UTF-8 text. The task before must write UTF-8; if it passes on lines, set "encoding" in the "options" of its input (in a pipe, "table")`,
  );

export interface StoredFile {
  path: string;
  /** The path of the file in Pangu. */
  source: string;
}

export interface StoredFiles {
  files: StoredFile[];
  /** Upper bound on the length of the longest line, including lines that span several pieces. */
  lineBytes: number;
}

/** Stores the files unchanged. A JSON file may be a split of a larger file. */
export async function storeFiles(pieces: Pieces, format: string, directory: string, counts: InputCounts): Promise<StoredFiles> {
  const files: StoredFile[] = [];
  let fd: number | undefined;
  let [line, lineBytes] = [0, 0];
  try {
    for await (const { block, start, end, first, path: source } of pieces) {
      const bytes = block.subarray(start, end);
      if (first) {
        if (fd !== undefined) closeSync(fd);
        const path = join(directory, `${files.length}.${format}`);
        files.push({ path, source });
        fd = openSync(path, 'wx', 0o600);
        line = 0;
      }
      for (let done = 0; done < bytes.length; ) done += writeSync(fd!, bytes, done);
      const last = bytes.lastIndexOf(NEWLINE);
      lineBytes = Math.max(lineBytes, line + bytes.length);
      line = last < 0 ? line + bytes.length : bytes.length - last;
      counts.bytesIn += end - start;
      if (format === 'json') counts.recordsIn += countNewlines(bytes, 0, bytes.length);
    }
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
  return { files, lineBytes };
}
