/**
 * Decodes the names in a zip file that are not marked as UTF-8. The format prescribes code page 437 for them, but each system writes its own
 * encoding. That matters beyond looks: in Shift JIS and GBK, the second byte of a character can be that of a backslash.
 */
import { tryOr } from '../../base/errors.ts';

/** The common characters of GBK have two bytes from 0xa1 on. */
const COMMON_CHINESE = /^([ -~]|[\xa1-\xf7][\xa1-\xfe])*$/;
/** What other encodings look like in Shift JIS. Real names rarely have them. */
const HALF_WIDTH_KANA = /[\uff61-\uff9f]/;
const WORDS = /[a-z\x80-\xff]+/gi;
const WESTERN_WORD = /^[a-z\x80-\xa5\xe1]+$/i;

const decode = (name: Uint8Array, encoding: string): string | undefined =>
  tryOr(() => new TextDecoder(encoding, { fatal: true }).decode(name), undefined);

/** @returns the names, with undefined for those in code page 437 */
export function decodeNames(names: readonly Uint8Array[]): (string | undefined)[] {
  const inUtf8 = names.map((name) => decode(name, 'utf-8'));
  const others = names.filter((_, i) => inUtf8[i] === undefined);
  const encoding = others.length > 0 ? encodingOf(Buffer.concat(others.flatMap((name) => [name, Buffer.from('/')]))) : undefined;
  return names.map((name, i) => inUtf8[i] ?? (encoding && decode(name, encoding)));
}

function encodingOf(names: Buffer): string | undefined {
  const bytes = names.toString('latin1');
  if (COMMON_CHINESE.test(bytes)) return 'gbk';
  if (looksWestern(bytes)) return undefined;
  const japanese = decode(names, 'shift_jis');
  if (japanese !== undefined && !HALF_WIDTH_KANA.test(japanese)) return 'shift_jis';
  if (decode(names, 'gbk') !== undefined) return 'gbk';
  return japanese === undefined ? undefined : 'shift_jis';
}

/** Whether all bytes above ASCII are letters of code page 437, in words that are mostly ASCII. */
function looksWestern(bytes: string): boolean {
  if (/[\x80-\xff]\\/.test(bytes)) return false;
  const isMostlyAscii = (word: string): boolean => 2 * word.replace(/[a-z]/gi, '').length < word.length;
  return (bytes.match(WORDS) ?? []).every((word) => WESTERN_WORD.test(word) && isMostlyAscii(word));
}
