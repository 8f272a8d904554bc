import { isUtf8 } from 'node:buffer';
import { DatasetError } from '../contract.ts';
import { READING_HINTS } from '../core/reading-hints.ts';

/** The Western European encoding of Windows. It has all letters of Latin-1. */
export const WESTERN = 'windows-1252';

export async function* toUtf8(parts: AsyncIterable<Uint8Array>, encoding: string | undefined): AsyncGenerator<Uint8Array> {
  if (encoding === undefined) return yield* parts;
  const decoder = new TextDecoder(encoding);
  for await (const part of parts) yield asBytes(decoder.decode(part, { stream: true }));
  yield asBytes(decoder.decode());
}

/** Encodes text as UTF-8. It creates a Buffer because loops are fast only if all byte arrays have one class (services/datasets/core/memory.ts). */
function asBytes(text: string): Uint8Array {
  const bytes = Buffer.from(new ArrayBuffer(Buffer.byteLength(text)));
  bytes.write(text);
  return bytes;
}

/** Whether a part of a text is valid UTF-8. It may start or end in the middle of a character. */
export function isUtf8Fragment(part: Uint8Array): boolean {
  let [start, end] = [0, part.length];
  while (start < 3 && start < end && (part[start]! & 0xc0) === 0x80) start++;
  for (let back = 1; back <= 3 && end - back >= start; back++) {
    const byte = part[end - back]!;
    if ((byte & 0xc0) === 0x80) continue;
    if (byte >= 0xc0) end -= back;
    break;
  }
  return isUtf8(part.subarray(start, end));
}

/** Non-ASCII bytes plausible in western text. From 0x80 to 0x9f, only the euro sign, quotes, dashes and a few letters count. */
const WESTERN_BYTES = /^[\x80\x85\x8a\x8c\x8e\x91-\x97\x99\x9a\x9c\x9e\xa0-\xff]+$/;
const WESTERN_SHARE_MIN = 0.8;

/** Whether non-UTF-8 text looks like Windows-1252: non-ASCII bytes occur singly, or in pairs inside a word. Chinese and Russian have longer runs. */
export function looksWestern(part: Uint8Array): boolean {
  const text = Buffer.from(part).toString('latin1');
  let [runs, western] = [0, 0];
  for (const { 0: run, index } of text.matchAll(/[\x80-\xff]+/g)) {
    // A valid sequence means that this is a damaged UTF-8 file.
    if (isUtf8(part.subarray(index, index + run.length))) return false;
    const isInWord = /[a-z]/i.test(`${text[index - 1] ?? ''}${text[index + run.length] ?? ''}`);
    runs++;
    if (WESTERN_BYTES.test(run) && (run.length === 1 || (run.length === 2 && isInWord))) western++;
  }
  return western >= WESTERN_SHARE_MIN * runs;
}

export const notUtf8 = (where: string): DatasetError =>
  new DatasetError(
    'InputCorrupt',
    `${where} is not UTF-8 text. Name its encoding, such as ${READING_HINTS.encodingExample.job}, or convert it with iconv`,
  );

const western = new TextDecoder(WESTERN);

/** Decodes mostly-UTF-8 text, such as a log with one stray byte. Invalid bytes are read as Windows-1252, so distinct values stay distinct. */
export function textOfBytes(bytes: Uint8Array): string {
  if (isUtf8(bytes)) return String(Buffer.from(bytes));
  let text = '';
  for (let at = 0; at < bytes.length; ) {
    const first = bytes[at]!;
    const length = first < 0xc0 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    const character = bytes.subarray(at, at + length);
    const isText = character.length === length && isUtf8(character);
    // Without `stream`, some versions of Node decode Latin-1 instead, which has no euro sign.
    text += isText ? String(Buffer.from(character)) : western.decode(character.subarray(0, 1), { stream: true });
    at += isText ? length : 1;
  }
  return text;
}
