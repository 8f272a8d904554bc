/**
 * Hides secrets in the output of programs. Each run of bytes that belong to a secret, in any form of encodings.ts, becomes one `***`. Matches may
 * overlap, so no part of one secret shows because another one was replaced first. The result does not depend on how the output is split into writes.
 */
import { revealingTexts } from './encodings.ts';

export interface Mask {
  text(text: string): string;
  stream(): MaskStream;
  /** Replaces each byte of a secret by `*`, except for line ends, so that offsets and line numbers stay valid. */
  overwrite(bytes: Uint8Array): Buffer;
  /** The length of the longest text that is masked. */
  readonly patternBytesMax: number;
}

export interface MaskStream {
  /** Returns the masked output so far, except for the last bytes if they could begin a secret. */
  push(bytes: Uint8Array): Uint8Array;
  /** Returns the bytes that were held back. */
  end(): Uint8Array;
}

const REPLACEMENT = Buffer.from('***');
const ASTERISK = 0x2a;
const NEWLINE = 0x0a;

export function createMask(values: readonly string[]): Mask {
  const patterns = [...new Set(values.flatMap(revealingTexts))].map((text) => Buffer.from(text));
  const stream = (): MaskStream => (patterns.length === 0 ? { push: (bytes) => bytes, end: () => new Uint8Array() } : maskStream(patterns));
  return {
    stream,
    patternBytesMax: patterns.reduce((max, { length }) => Math.max(max, length), 0),
    overwrite(original) {
      const bytes = Buffer.from(original);
      for (const [from, until] of matchesIn(bytes, patterns))
        for (let at = from; at < until; at++) if (bytes[at] !== NEWLINE) bytes[at] = ASTERISK;
      return bytes;
    },
    text(text) {
      const [bytes, masking] = [Buffer.from(text), stream()];
      const masked = Buffer.concat([masking.push(bytes), masking.end()]);
      return masked.equals(bytes) ? text : masked.toString();
    },
  };
}

function maskStream(patterns: readonly Buffer[]): MaskStream {
  let held = Buffer.alloc(0);
  /** Where the last `***` ends, as an offset in `held`; negative if plain bytes have followed it. */
  let maskedUntil = -1;

  const release = (bytes: Buffer, end: number): Buffer => {
    const pieces: Buffer[] = [];
    for (const [from, until] of matchesIn(bytes, patterns)) {
      if (from >= end) break;
      if (from > maskedUntil) pieces.push(bytes.subarray(Math.max(maskedUntil, 0), from), REPLACEMENT);
      maskedUntil = Math.max(maskedUntil, until);
    }
    pieces.push(bytes.subarray(Math.max(maskedUntil, 0), end));
    held = Buffer.from(bytes.subarray(end));
    maskedUntil -= end;
    return Buffer.concat(pieces);
  };

  return {
    push(written) {
      const bytes = Buffer.concat([held, written]);
      return release(bytes, partialMatchStart(bytes, patterns));
    },
    end: () => release(held, held.length),
  };
}

/** The ranges of all matches, sorted by their start. */
function matchesIn(bytes: Buffer, patterns: readonly Buffer[]): [from: number, until: number][] {
  const matches: [number, number][] = [];
  for (const pattern of patterns)
    for (let at = bytes.indexOf(pattern); at >= 0; at = bytes.indexOf(pattern, at + 1)) matches.push([at, at + pattern.length]);
  return matches.sort(([a], [b]) => a - b);
}

/** The first offset from which the rest of `bytes` is the beginning of a longer pattern, or else their length. */
function partialMatchStart(bytes: Buffer, patterns: readonly Buffer[]): number {
  let start = bytes.length;
  for (const pattern of patterns) {
    let at = bytes.indexOf(pattern[0]!, Math.max(0, bytes.length - pattern.length + 1));
    for (; at >= 0 && at < start; at = bytes.indexOf(pattern[0]!, at + 1))
      if (pattern.compare(bytes, at, bytes.length, 0, bytes.length - at) === 0) start = at;
  }
  return start;
}
