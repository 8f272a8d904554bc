/** Reads an attempt's log as one text. For a long log, only the beginning and the end are stored, in several files; a line marks the gap. */
import { open, readdir, realpath } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { withPinned } from '../../base/untrusted-files.ts';
import { endPartsDirectory, LOG_BEGINNING_BYTES } from '../runner/attempt-log.ts';
import { fileBytes } from './attempt-table.ts';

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

async function piecesOf(given: string): Promise<Piece[]> {
  const logFile = join(await realpath(dirname(given)).catch(() => dirname(given)), basename(given));
  const beginning = { bytes: await fileBytes(logFile), file: logFile };
  if (beginning.bytes < LOG_BEGINNING_BYTES) return beginning.bytes === 0 ? [] : [beginning];
  const directory = endPartsDirectory(logFile);
  const offsets = (await readdir(directory).catch(() => [])).map(Number).sort((a, b) => a - b);
  const end = await Promise.all(
    offsets.map(async (partOffset) => ({
      bytes: await fileBytes(join(directory, String(partOffset))),
      file: join(directory, String(partOffset)),
    })),
  );
  const missing = (offsets[0] ?? beginning.bytes) - beginning.bytes;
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
