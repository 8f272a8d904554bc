/** The encoding of a text file, detected by its first bytes. `markBytes` is the length of a UTF-8 byte-order mark. */
export type TextStart = { kind: 'text'; markBytes: 0 | 3 } | { kind: 'utf-16' };

export const TEXT_START_BYTES = 16;

/** UTF-16 without a byte-order mark, in either byte order: a zero beside each of several ASCII characters. */
const WIDE_ASCII = /^(?:(?:[\t\n\r -~]\0){4,}|(?:\0[\t\n\r -~]){4,})/;

export function textStart(bytes: Uint8Array, start = 0): TextStart {
  const [first, second, third] = bytes.subarray(start, start + 3);
  if ((first === 0xff && second === 0xfe) || (first === 0xfe && second === 0xff)) return { kind: 'utf-16' };
  if ((first === 0 || second === 0) && WIDE_ASCII.test(Buffer.from(bytes.subarray(start, start + TEXT_START_BYTES)).toString('latin1')))
    return { kind: 'utf-16' };
  return { kind: 'text', markBytes: first === 0xef && second === 0xbb && third === 0xbf ? 3 : 0 };
}
