import { afterEach, expect, test, vi } from 'vitest';
import type { InputSlice } from '../../../../services/datasets/files/input-files.ts';
import { checkedText } from '../../../../services/datasets/files/text-pieces.ts';

afterEach(() => void vi.restoreAllMocks());

/** The text of a file that is read in pieces of that length. */
async function read(file: Buffer, pieceBytes: number): Promise<string> {
  async function* pieces(): AsyncGenerator<InputSlice> {
    for (let start = 0; start < file.length; start += pieceBytes)
      yield { block: file, start, end: Math.min(start + pieceBytes, file.length), path: '/in/table.csv', first: start === 0 };
  }
  let text = '';
  for await (const { block, start, end } of checkedText(pieces(), { isLines: true })) text += Buffer.from(block.subarray(start, end));
  return text;
}

const TABLE = 'Report\r\n\r\nname;n\r\nx;1\r\n';

test.each([1, 5, 1_000])('a byte-order mark is no part of the text, in pieces of %d bytes', async (pieceBytes) => {
  expect(await read(Buffer.from(`\ufeff${TABLE}`), pieceBytes)).toBe(TABLE);
  expect(await read(Buffer.from(TABLE), pieceBytes)).toBe(TABLE);
});

test.each([1, 1_000])('UTF-16 with its mark becomes UTF-8, in either order, in pieces of %d bytes', async (pieceBytes) => {
  const little = Buffer.from(`\ufeff${TABLE}`, 'utf16le');
  for (const file of [little, Buffer.from(little).swap16()]) expect(await read(file, pieceBytes)).toBe(TABLE);
});

test('lines that end at a lone \\r, as on old Macs, are one record, and the log says so', async () => {
  const log = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  await read(Buffer.from(TABLE), 1_000);
  expect(log).not.toHaveBeenCalled();
  const old = TABLE.replaceAll('\r\n', '\r');
  expect(await read(Buffer.from(old), 1_000)).toBe(old);
  expect(log).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('/in/table.csv starts with a long line that contains "\\r"'));
});
