import type { Member } from '../archives/members.ts';
import { DatasetError } from '../contract.ts';
import { COMPRESSION_HEADER_BYTES, type DetectedCompression, detectCompression } from '../core/compression.ts';
import { textStart } from '../core/text-start.ts';
import { fromUtf16 } from './from-utf16.ts';
import type { InputSlice } from './input-files.ts';

const NEWLINE = 0x0a;
/** A `\r` that is not part of `\r\n`. */
const LONE_RETURN = /\r(?!\n|$)/;
const INSPECTED_BYTES = 64 * 1024;

/** Passes on the slices of a decompressed text file, minus a byte-order mark. Rejects UTF-16 and binary formats. `lines`: each line is a record. */
export async function* checkedText(pieces: AsyncIterable<InputSlice>, lines: boolean): AsyncGenerator<InputSlice> {
  let beginning: InputSlice | undefined;
  let begun = false;
  for await (const piece of pieces) {
    if (begun) {
      yield piece;
      continue;
    }
    beginning = beginning ? joined(beginning, piece) : piece;
    if (beginning.end - beginning.start < COMPRESSION_HEADER_BYTES) continue;
    begun = true;
    yield checkStart(beginning, lines);
  }
  if (begun || !beginning) return;
  const short = checkStart(beginning, lines);
  if (short.start < short.end) yield short;
}

/** The text of a table in a zip file. Like a file, it may be in UTF-16. */
export function memberText({ path, read }: Member): AsyncGenerator<InputSlice> {
  async function* slices(): AsyncGenerator<InputSlice> {
    let first = true;
    for await (const bytes of fromUtf16(read())) {
      if (bytes.length > 0)
        yield { block: Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length), start: 0, end: bytes.length, path, first };
      first &&= bytes.length === 0;
    }
  }
  return checkedText(slices(), false);
}

/** Throws InputCorrupt for a compressed or binary file that should be text. */
export function refuseCompressed(path: string, compression: DetectedCompression, within = ''): never {
  const { what, advice } =
    compression.kind === 'other' ? compression : { what: `packed with ${compression.kind}`, advice: 'unpack it first' };
  throw new DatasetError('InputCorrupt', `${path} ${within}is ${what}, and not text: ${advice}`);
}

function checkStart(piece: InputSlice, lines: boolean): InputSlice {
  const compression = detectCompression('', piece.block.subarray(piece.start, piece.end));
  if (compression) refuseCompressed(piece.path, compression, 'is packed, and what is in it ');
  const text = textStart(piece.block, piece.start);
  if (text.kind === 'utf-16')
    throw new DatasetError('InputCorrupt', `${piece.path} is UTF-16 text, but jobs need UTF-8; convert it with: iconv -f UTF-16 -t UTF-8`);
  const start = piece.start + text.markBytes;
  if (lines) warnOfLoneReturns(piece.block.subarray(start, Math.min(piece.end, start + INSPECTED_BYTES)), piece.path);
  return { ...piece, start };
}

/** Old Mac files end lines with `\r` only, so the whole file would silently become one record. The warning goes to the attempt's log. */
function warnOfLoneReturns(bytes: Uint8Array, path: string): void {
  if (bytes.includes(NEWLINE) || !LONE_RETURN.test(Buffer.from(bytes).toString('latin1'))) return;
  process.stderr.write(
    `feitian: ${path} starts with a long line that contains "\\r"; only "\\n" and "\\r\\n" end a line, so each "\\r" is part of a record\n`,
  );
}

function joined(a: InputSlice, b: InputSlice): InputSlice {
  const block = Buffer.concat([a.block.subarray(a.start, a.end), b.block.subarray(b.start, b.end)]);
  return { ...a, block, start: 0, end: block.length };
}
