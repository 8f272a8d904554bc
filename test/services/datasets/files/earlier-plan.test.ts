import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { FileInput, type Storage } from '../../../../services/datasets/client.ts';
import { lacksOpenpyxl, workbook } from '../../../helpers/workbooks.ts';

test.skipIf(lacksOpenpyxl())('a plan of release 0.4 gets the text of a sheet that its offsets were made for', async () => {
  const book = workbook([['Sales', 2026], [], ['city', 'n'], ['Ulm', 1.5]]);
  const open: Storage['open'] = () => ({ read: async (at, length) => book.subarray(at, at + length), close: async () => {} });
  const input = new FileInput({ open } as Storage, [], { kind: 'csv' });
  async function* blocks(): AsyncGenerator<Uint8Array> {
    const pieces = input.pieces({ files: ['/a.xlsx'], table: { columns: [] }, instances: [[[0, 0, book.length]]] }, 0);
    for await (const { block, start, end } of pieces) yield block.subarray(start, end);
  }
  expect(String(await buffer(blocks()))).toBe('sep=,\n"Sales","2026"\n\n"city","n"\n"Ulm","1.5"\n');
});
