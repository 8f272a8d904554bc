/** Text is UTF-8, or UTF-16 with its byte-order mark, or in an encoding that the user has declared. Nothing is guessed, and nothing is replaced. */
import { tryOr } from './errors.ts';

export interface ByteOrderMark {
  encoding: 'utf-8' | 'utf-16le' | 'utf-16be';
  bytes: number;
}

export interface Decoder {
  decode(bytes?: Uint8Array, options?: { stream: boolean }): string;
}

export function byteOrderMarkOf([first, second, third]: Uint8Array): ByteOrderMark | undefined {
  if (first === 0xff && second === 0xfe) return { encoding: 'utf-16le', bytes: 2 };
  if (first === 0xfe && second === 0xff) return { encoding: 'utf-16be', bytes: 2 };
  return first === 0xef && second === 0xbb && third === 0xbf ? { encoding: 'utf-8', bytes: 3 } : undefined;
}

/** Zero bytes are valid UTF-8, so no decoder refuses UTF-16 that lacks its mark. */
export function hasZeroInFirstLine(bytes: Uint8Array): boolean {
  const newline = bytes.indexOf(0x0a);
  return bytes.subarray(0, newline < 0 ? bytes.length : newline).includes(0);
}

/** Decodes a file that a user has written, without its byte-order mark. The error names the first invalid line. */
export function decodeText(bytes: Uint8Array): string {
  const mark = byteOrderMarkOf(bytes);
  if (!mark && hasZeroInFirstLine(bytes)) throw new Error('line 1 has a zero byte; save the file as UTF-8');
  const encoding = mark?.encoding ?? 'utf-8';
  const createDecoder = (): Decoder => new TextDecoder(encoding, { fatal: true });
  try {
    return createDecoder().decode(bytes);
  } catch (cause) {
    const line = validLines(bytes, createDecoder) + 1;
    throw new Error(`line ${line} is not ${encoding.toUpperCase()} text; save the file as UTF-8`, { cause });
  }
}

/** Counts the lines that end before the first invalid byte. A decoder does not tell where it has failed, so this bisects. */
export function validLines(bytes: Uint8Array, createDecoder: () => Decoder): number {
  let validText = '';
  let validEnd = 0;
  let invalidEnd = bytes.length + 1;
  while (validEnd + 1 < invalidEnd) {
    const end = Math.floor((validEnd + invalidEnd) / 2);
    const text = tryOr(() => createDecoder().decode(bytes.subarray(0, end), { stream: true }), undefined);
    if (text === undefined) invalidEnd = end;
    else {
      validEnd = end;
      validText = text;
    }
  }
  return validText.split('\n').length - 1;
}
