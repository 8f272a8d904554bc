import { describe, expect, test } from 'vitest';
import { decodeText } from '../../../services/base/decode-text.ts';

const TEXT = '{ "name": "词频" }\r\n';
const utf16be = (text: string): Buffer => Buffer.from(text, 'utf16le').swap16();

describe('the text of a document', () => {
  test.each([
    ['UTF-8', Buffer.from(TEXT)],
    ['UTF-8 with a byte-order mark', Buffer.from(`\uFEFF${TEXT}`)],
    ['UTF-16 with a byte-order mark, as Notepad saves "Unicode"', Buffer.from(`\uFEFF${TEXT}`, 'utf16le')],
    ['big-endian UTF-16 with a byte-order mark', utf16be(`\uFEFF${TEXT}`)],
  ])('is read from %s', (_, bytes) => {
    expect(decodeText(bytes)).toBe(TEXT);
  });

  test('may be empty', () => {
    expect(decodeText(Buffer.alloc(0))).toBe('');
  });

  test.each([
    [Buffer.from(TEXT, 'utf16le'), 'line 1 has a zero byte'],
    [utf16be(TEXT), 'line 1 has a zero byte'],
    [Buffer.from(`\uFEFF${TEXT}\ud800${TEXT}`, 'utf16le'), 'line 2 is not UTF-16LE text'],
    [utf16be(`\uFEFF${TEXT}${TEXT}x`).subarray(0, -1), 'line 3 is not UTF-16BE text'],
  ])('in UTF-16 is refused without its mark, or if it is damaged: %#', (bytes, message) => {
    expect(() => decodeText(bytes)).toThrow(message);
  });

  test('in another encoding is refused, with the line', () => {
    const latin1 = Buffer.from('{\n "user": "x",\n "name": "crème"\n}', 'latin1');
    expect(() => decodeText(latin1)).toThrow('line 3 is not UTF-8 text; save the file as UTF-8');
  });
});
