/**
 * Detects how a file is compressed. The planner uses the file extension to tell which files can't be split, without reading them. Readers use the
 * magic bytes, because extensions can be wrong.
 */
import { byteOrderMarkOf } from '../../base/decode-text.ts';
import { READING_HINTS } from './reading-hints.ts';

export type Compression = 'gzip' | 'zstd' | 'bzip2';

const BY_EXTENSION: Readonly<Record<string, Compression>> = { gz: 'gzip', zst: 'zstd', bz2: 'bzip2' };
/** Extensions of compressed files. Some of these formats have no magic bytes, such as Hadoop's `.snappy`. */
const COMPRESSED_NAME = /\.(gz|zst|bz2|xz|zip|7z|rar|lz4|lzo|lzma|snappy|sz|br|z|tar|tgz)$/i;

export function compressionOf(path: string): Compression | undefined {
  return BY_EXTENSION[path.slice(path.lastIndexOf('.') + 1).toLowerCase()];
}

export const isZipName = (path: string): boolean => /\.zip$/i.test(path);
/** A zip file or a workbook. Some programs name a workbook `.xls`. */
export const isArchiveName = (path: string): boolean => /\.(zip|xls[xm]?)$/i.test(path);
/** Such a file can be read only from its beginning. */
export const isPackedName = (path: string): boolean => compressionOf(path) !== undefined || isArchiveName(path);

/** A detected compression or binary format. Jobs can't read `other` as text: `what` describes it, and `advice` tells the user what to do. */
export type DetectedCompression = { kind: Compression } | { kind: 'other'; what: string; advice: string; isZip?: true };

export const isZip = (compression: { kind: string; isZip?: true } | undefined): boolean => compression?.isZip === true;

const CONVERT = 'convert it to text or Parquet first';
const UNPACK = 'unpack it first, or give a command the whole file with "format": "file"';
const UNPACK_OR_QUERY = `only queries and functions read that as a table; for other programs, ${UNPACK}`;

/** Magic bytes of each format, in hexadecimal. No text begins with these. */
const BINARY_MAGIC: readonly [RegExp, DetectedCompression][] = [
  [/^1f8b08/, { kind: 'gzip' }],
  // The second alternative is a skippable frame of zstd, which parallel compressors write first.
  [/^(28b52ffd|5.2a4d18)/, { kind: 'zstd' }],
  [/^fd377a585a00/, unreadable('packed with xz')],
  [/^5d0000/, unreadable('packed with lzma')],
  [
    /^504b(0304|0506|0708)/,
    { kind: 'other', what: 'packed with zip, as a spreadsheet in .xlsx is too', advice: UNPACK_OR_QUERY, isZip: true },
  ],
  [/^377abcaf271c/, unreadable('packed with 7-Zip')],
  [/^526172211a07/, unreadable('packed with RAR')],
  [/^(04224d18|02214c18)/, unreadable('packed with lz4')],
  [/^(ff060000734e61507059|82534e4150505900)/, unreadable('packed with Snappy')],
  [/^894c5a4f000d0a1a0a/, unreadable('packed with lzop')],
  [/^1f9d/, unreadable('packed with compress')],
  [/^d0cf11e0a1b11ae1/, unreadable('a file of Microsoft Office in an old format, or with a password', 'save it as .xlsx or as CSV first')],
  [/^(fffe0000|0000feff)/, unreadable('UTF-32', 'save it as UTF-8 first')],
  [/^4f626a01/, unreadable('an Avro file', CONVERT)],
  [/^53455106/, unreadable('a SequenceFile of Hadoop', CONVERT)],
];
/** Magic bytes that are printable, so they count only if the file also has control characters. */
const PRINTABLE_MAGIC: readonly [RegExp, DetectedCompression][] = [
  [/^425a683[1-9](314159265359|177245385090)/, { kind: 'bzip2' }],
  [/^50415231/, unreadable('a Parquet file', `a query reads it ${READING_HINTS.parquet.job}`)],
  [/^4f5243/, unreadable('an ORC file', CONVERT)],
];

/** Number of leading bytes needed to detect every format. The tar header is the longest. */
export const COMPRESSION_HEADER_BYTES = 512;

/** Detects the format from `start`, the first `COMPRESSION_HEADER_BYTES` of the file (or all of it). @returns undefined for text */
export function detectCompression(path: string, start: Uint8Array): DetectedCompression | undefined {
  const bytes = Buffer.from(start.subarray(0, COMPRESSION_HEADER_BYTES));
  const hex = bytes.toString('hex', 0, 16);
  const [, compression] = BINARY_MAGIC.find(([magic]) => magic.test(hex)) ?? [];
  if (compression) return compression;
  if (isTar(bytes)) return unreadable('a tar archive');
  if (!hasControls(bytes)) return undefined;
  const [, printable] = PRINTABLE_MAGIC.find(([magic]) => magic.test(hex)) ?? [];
  if (printable) return printable;
  return COMPRESSED_NAME.test(path) && !byteOrderMarkOf(bytes) ? unreadable('damaged, or packed in an unknown format') : undefined;
}

function unreadable(what: string, advice = UNPACK): DetectedCompression {
  return { kind: 'other', what, advice };
}

/** Detects control characters that do not occur in text. Whitespace, ESC, BEL, separators such as \x01, and DOS's EOF are allowed. */
const hasControls = (bytes: Uint8Array): boolean => bytes.some((byte) => byte === 0 || (byte > 3 && byte < 7) || (byte > 13 && byte < 26));

/** Verifies the checksum of the first tar header, in which the checksum field itself counts as spaces. */
function isTar(bytes: Buffer): boolean {
  const [offset, length] = [148, 8];
  const written = /^ *([0-7]+)[\0 ]/.exec(bytes.toString('latin1', offset, offset + length))?.[1];
  if (bytes.length < COMPRESSION_HEADER_BYTES || written === undefined) return false;
  const sum = bytes.reduce((all, byte) => all + byte, 0) - bytes.subarray(offset, offset + length).reduce((all, byte) => all + byte, 0);
  return Number.parseInt(written, 8) === sum + length * 32;
}
