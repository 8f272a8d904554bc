/** Turns the slices of a text file into slices of UTF-8. */
import { byteOrderMarkOf, hasZeroInFirstLine } from '../../base/decode-text.ts';
import type { Member } from '../archives/members.ts';
import { DatasetError } from '../contract.ts';
import { COMPRESSION_HEADER_BYTES, type DetectedCompression, detectCompression } from '../core/compression.ts';
import { type EncodingSource, invalidText, zeroByte } from '../core/invalid-text.ts';
import type { InputSlice } from './input-files.ts';
import { type Encoding, loadEncoding, Transcoder, UTF_8 } from './transcoder.ts';

const NEWLINE = 0x0a;
/** A `\r` that is not part of `\r\n`. */
const LONE_RETURN = /\r(?!\n|$)/;
const INSPECTED_BYTES = 64 * 1024;

type Pieces = AsyncIterable<InputSlice>;

export interface TextOptions {
  /** Each line is a record. Lines without a known encoding stay bytes, until a reader needs their text. */
  isLines?: boolean;
  /** As the user has declared it. A file's byte-order mark counts first. */
  encoding?: string | undefined;
  /** A command has printed the text, so no option can declare its encoding. */
  isPrinted?: boolean;
}

export interface KnownEncoding {
  encoding: Encoding;
  source: EncodingSource;
}

const DEFAULT_ENCODING: KnownEncoding = { encoding: UTF_8, source: 'default' };

/** @param start the first bytes of the file @returns undefined for lines that stay bytes */
export async function encodingOf(start: Uint8Array, { isLines, encoding, isPrinted }: TextOptions): Promise<KnownEncoding | undefined> {
  const mark = byteOrderMarkOf(start);
  if (mark) return { encoding: await loadEncoding(mark.encoding), source: 'mark' };
  if (encoding !== undefined) return { encoding: await loadEncoding(encoding), source: 'user' };
  if (isPrinted) return { encoding: UTF_8, source: 'command' };
  return isLines ? undefined : DEFAULT_ENCODING;
}

/** Reads a decompressed text file from its beginning, without its byte-order mark. Errors: InputCorrupt, InvalidJob. */
export async function* checkedText(pieces: Pieces, options: TextOptions = {}): AsyncGenerator<InputSlice> {
  const iterator = pieces[Symbol.asyncIterator]();
  try {
    const beginning = await readBeginning(iterator);
    if (!beginning) return;
    const start = bytesOf(beginning);
    const compression = detectCompression('', start);
    if (compression) refuseCompressed(beginning.path, compression, 'is packed, and what is in it ');
    const markBytes = byteOrderMarkOf(start)?.bytes ?? 0;
    const known = await encodingOf(start, options);
    const all = async function* (): Pieces {
      if (markBytes < start.length) yield { ...beginning, start: beginning.start + markBytes };
      yield* { [Symbol.asyncIterator]: () => iterator };
    };
    for await (const piece of known ? inUtf8(all(), known) : all()) {
      if (piece.first && options.isLines) warnOfLoneReturns(bytesOf(piece).subarray(0, INSPECTED_BYTES), piece.path);
      yield piece;
    }
  } finally {
    await iterator.return?.();
  }
}

/** Converts ranges of files that begin and end with whole lines. Slices that were converted before pass unchanged. Errors: InputCorrupt. */
export async function* inUtf8(pieces: Pieces, { encoding, source }: KnownEncoding = DEFAULT_ENCODING): AsyncGenerator<InputSlice> {
  let transcoder: Transcoder | undefined;
  for await (const piece of pieces) {
    if (piece.isText) {
      yield piece;
      continue;
    }
    if (piece.first) {
      transcoder?.end();
      transcoder = new Transcoder(encoding, (line) => invalidText(piece, line, encoding.name, source));
      if (source === 'default' && !piece.offset && hasZeroInFirstLine(bytesOf(piece))) throw zeroByte(piece.path);
    }
    const block = transcoder!.push(bytesOf(piece));
    yield { ...piece, block, start: 0, end: block.length, isText: true };
  }
  transcoder?.end();
}

/** The text of a table in a zip file. A sheet is always UTF-8. */
export function memberText({ path, read, sheet }: Member, encoding: string | undefined): AsyncGenerator<InputSlice> {
  async function* slices(): AsyncGenerator<InputSlice> {
    let first = true;
    for await (const block of read()) {
      if (block.length === 0) continue;
      yield { block, start: 0, end: block.length, path, first };
      first = false;
    }
  }
  return checkedText(slices(), { encoding: sheet ? UTF_8.name : encoding });
}

/** Throws InputCorrupt for a compressed or binary file that should be text. */
export function refuseCompressed(path: string, compression: DetectedCompression, within = ''): never {
  const { what, advice } =
    compression.kind === 'other' ? compression : { what: `packed with ${compression.kind}`, advice: 'unpack it first' };
  throw new DatasetError('InputCorrupt', `${path} ${within}is ${what}, and not text: ${advice}`, { details: { isNotText: true } });
}

const bytesOf = ({ block, start, end }: InputSlice): Uint8Array => block.subarray(start, end);

/** Joins the first slices, until they show the file's format. */
async function readBeginning(pieces: AsyncIterator<InputSlice>): Promise<InputSlice | undefined> {
  let beginning: InputSlice | undefined;
  while (!beginning || beginning.end - beginning.start < COMPRESSION_HEADER_BYTES) {
    const { done, value } = await pieces.next();
    if (done) break;
    beginning = beginning ? joined(beginning, value) : value;
  }
  return beginning;
}

/** Old Mac files end lines with `\r` only, so the whole file would silently become one record. The warning goes to the attempt's log. */
function warnOfLoneReturns(bytes: Uint8Array, path: string): void {
  if (bytes.includes(NEWLINE) || !LONE_RETURN.test(Buffer.from(bytes).toString('latin1'))) return;
  process.stderr.write(
    `feitian: ${path} starts with a long line that contains "\\r"; only "\\n" and "\\r\\n" end a line, so each "\\r" is part of a record\n`,
  );
}

function joined(a: InputSlice, b: InputSlice): InputSlice {
  const block = Buffer.concat([bytesOf(a), bytesOf(b)]);
  return { ...a, block, start: 0, end: block.length };
}
