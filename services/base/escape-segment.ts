/**
 * Escapes file names and Nuwa node names for use as segments of resource names (the URIs that permissions refer to). A segment may not contain
 * ambiguous characters (`\`, control characters, direction marks), or text that is not in Unicode's normal form C. These are written as their UTF-8
 * bytes, as `%XX` with capital letters. The mapping is one to one:
 * 1. Ambiguous characters and `%` are escaped, and no others.
 * 2. If the result is not in normal form C, all characters that are not ASCII are escaped. This is checked after rule 1, because an escape may end
 *    with a letter that would combine with a following accent.
 */

import { tryOr } from './errors.ts';

const ESCAPED = /[%\\]|\p{Cc}|\p{Zl}|\p{Zp}|[\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069\ufeff]/u;
const EACH_ESCAPED = new RegExp(ESCAPED, 'gu');
const EACH_NON_ASCII = /[^\0-\x7f]/gu;
/** Unpaired surrogates can't be encoded in UTF-8. No valid name contains one, so they are kept and rejected later. */
const LONE_SURROGATE = /\p{Cs}/u;
const ASCII = /^[\0-\x7f]*$/;

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export function escapeSegment(name: string): string {
  if (LONE_SURROGATE.test(name)) return name;
  const segment = ESCAPED.test(name) ? name.replace(EACH_ESCAPED, escapeCharacter) : name;
  return ASCII.test(segment) || segment.normalize('NFC') === segment ? segment : segment.replace(EACH_NON_ASCII, escapeCharacter);
}

/** Decodes a segment; undefined if it is not in the canonical form. */
export function unescapeSegment(segment: string): string | undefined {
  const bytes: number[] = [];
  for (let at = 0; at < segment.length; ) {
    const code = segment.codePointAt(at)!;
    if (code === PERCENT) {
      const digits = segment.slice(at + 1, at + 3);
      if (!/^[0-9A-F]{2}$/.test(digits)) return undefined;
      bytes.push(Number.parseInt(digits, 16));
      at += 3;
    } else {
      const character = String.fromCodePoint(code);
      bytes.push(...encoder.encode(character));
      at += character.length;
    }
  }
  const name = tryOr(() => decoder.decode(Uint8Array.from(bytes)), undefined);
  return name !== undefined && escapeSegment(name) === segment ? name : undefined;
}

/** Escapes each segment of a path, whose names must be valid. */
export const escapePath = (path: string): string => path.split('/').map(escapeSegment).join('/');

const PERCENT = 0x25;

function escapeCharacter(character: string): string {
  let text = '';
  for (const byte of encoder.encode(character)) text += `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  return text;
}
