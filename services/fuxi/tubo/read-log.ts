/** Reads an attempt's log as one text. For a long log, only the beginning and the end are stored, in several files; a line marks the gap. */
import { open, readdir, realpath } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { fileBytes } from '../../base/measure-disk.ts';
import { withPinned } from '../../base/untrusted-files.ts';
import { endPartsDirectory, LOG_BEGINNING_BYTES } from '../runner/attempt-log.ts';

type Piece = { bytes: number; file: string } | { bytes: number; text: Buffer };

/** Length of the log; 0 if the attempt printed nothing and has no file. */
export async function logBytes(logFile: string): Promise<number> {
  return bytesOf(await piecesOf(logFile));
}

/** May return fewer than `length` bytes, like a read from a pipe. Returns nothing at the end. */
export async function readLog(logFile: string, offset: number, length: number): Promise<{ totalBytes: number; bytes: Uint8Array }> {
  const pieces = await piecesOf(logFile);
  let begin = 0;
  for (const piece of pieces) {
    const at = offset - begin;
    begin += piece.bytes;
    if (at >= piece.bytes) continue;
    const wanted = Math.min(length, piece.bytes - at);
    const bytes = 'text' in piece ? piece.text.subarray(at, at + wanted) : await readPart(piece.file, at, wanted);
    return { totalBytes: bytesOf(pieces), bytes };
  }
  return { totalBytes: bytesOf(pieces), bytes: new Uint8Array(0) };
}

const bytesOf = (pieces: readonly Piece[]): number => pieces.reduce((sum, { bytes }) => sum + bytes, 0);

/** The bytes of one file of a log from `offset` on. `part` is 0 for the beginning, and otherwise the file's name. */
export interface LogRange {
  file: string;
  part: number;
  offset: number;
  bytes: number;
}

/** What a log has after a position. Unlike an offset in the text, a position stays valid when the middle of the log is removed. */
export async function unreadRanges(logFile: string, from: { part: number; offset: number }): Promise<LogRange[]> {
  return (await filesOf(logFile))
    .map((range) => (range.part === from.part ? { ...range, offset: from.offset, bytes: range.bytes - from.offset } : range))
    .filter(({ part, bytes }) => part >= from.part && bytes > 0);
}

export async function readRange({ file, offset }: LogRange, length: number): Promise<Uint8Array> {
  return length === 0 ? new Uint8Array(0) : await readPart(file, offset, length);
}

async function filesOf(given: string): Promise<LogRange[]> {
  const bytes = await fileBytes(given);
  if (bytes === 0) return [];
  const logFile = join(await realpath(dirname(given)).catch(() => dirname(given)), basename(given));
  if (bytes < LOG_BEGINNING_BYTES) return [{ file: logFile, part: 0, offset: 0, bytes }];
  const directory = endPartsDirectory(logFile);
  const parts = (await readdir(directory).catch(() => [])).map(Number).filter((part) => Number.isSafeInteger(part) && part > 0);
  // The sizes are taken after the listing, so that each file but the last is complete.
  return Promise.all(
    [0, ...parts.sort((a, b) => a - b)].map(async (part) => {
      const file = part === 0 ? logFile : join(directory, String(part));
      return { file, part, offset: 0, bytes: await fileBytes(file) };
    }),
  );
}

async function piecesOf(logFile: string): Promise<Piece[]> {
  const [beginning, ...end] = await filesOf(logFile);
  if (!beginning) return [];
  const missing = (end[0]?.part ?? beginning.bytes) - beginning.bytes;
  return missing > 0 ? [beginning, missingLine(missing), ...end] : [beginning, ...end];
}

function missingLine(bytes: number): Piece {
  const text = Buffer.from(
    `\n[${bytes.toLocaleString('en-US')} bytes are missing here: only the beginning and the end of a long log are kept]\n`,
  );
  return { bytes: text.length, text };
}

/** Follows no link, which a sandboxed program may have planted. */
async function readPart(path: string, offset: number, length: number): Promise<Uint8Array> {
  await using file = await withPinned(path, 'file', (pinned) => open(pinned, 'r'));
  if (!file) throw new Error(`the log ${basename(path)} is gone, or is no regular file`);

  const bytes = Buffer.alloc(length);
  const { bytesRead } = await file.read(bytes, 0, length, offset);
  return bytes.subarray(0, bytesRead);
}
