import { succeedsSync } from './errors.ts';
/**
 * Decodes a text file that a user has written: UTF-8 or UTF-16, with or without a byte-order mark, which is removed.
 * Other encodings can't be detected reliably, so they are rejected with the number of the first invalid line.
 */
export function decodeText(bytes: Uint8Array): string {
  const encoding = encodingOf(bytes);
  if (encoding !== 'utf-8') return new TextDecoder(encoding).decode(bytes);
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch {
    throw new Error(`line ${firstBadLine(bytes)} is not UTF-8 text; save the file as UTF-8`);
  }
}

/** Detects the encoding by its byte-order mark, or else UTF-16 by the zero byte next to the first character, if that is ASCII. */
function encodingOf(bytes: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  const [first, second] = bytes;
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0 && second !== undefined)) return 'utf-16be';
  return 'utf-8';
}

function firstBadLine(bytes: Uint8Array): number {
  const decoder = new TextDecoder('utf-8', { fatal: true });
  let line = 1;
  for (let start = 0; ; line++) {
    const newline = bytes.indexOf(0x0a, start);
    if (newline < 0) return line;
    if (!succeedsSync(() => decoder.decode(bytes.subarray(start, newline)))) return line;
    start = newline + 1;
  }
}
