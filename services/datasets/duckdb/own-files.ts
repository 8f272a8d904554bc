import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import type { TableReading } from '../contract.ts';
import type { InputSlice } from '../files/input-files.ts';
import { inferTable } from '../schema/infer-table.ts';
import type { TableFile } from '../schema/samples.ts';
import { storeFiles } from './store-input.ts';

const BLOCK_BYTES = 2 << 20;

/**
 * Infers the schema from this instance's own input files, which it first stores in `directory`. Needed for plans of an older Feitian, which have no
 * schema. `queryColumns` are the columns that the query references. The returned `rows` replays the input (`pieces`) from the stored files.
 */
export async function inferFromOwnFiles(
  pieces: AsyncIterable<InputSlice>,
  format: 'csv' | 'json',
  queryColumns: ReadonlySet<string>,
  directory: string,
): Promise<{ reading: TableReading; rows: AsyncIterable<InputSlice>; files: string[] }> {
  const { files } = await storeFiles(pieces, `own.${format}`, directory, { bytesIn: 0, recordsIn: 0 });
  async function* read(path: string, start = 0, length = Number.POSITIVE_INFINITY): AsyncGenerator<Uint8Array> {
    const end = start + length - 1;
    const stream = createReadStream(path, { start, highWaterMark: BLOCK_BYTES, ...(Number.isFinite(end) ? { end } : {}) });
    for await (const block of stream) yield block;
  }
  const found = await Promise.all(
    files.map(async ({ path, source }): Promise<TableFile> => {
      const { size } = await stat(path);
      return { path: source, size, isCompressed: false, read: (start, length) => read(path, start, length) };
    }),
  );
  const reading = await inferTable(found, format, queryColumns);
  async function* rows(): AsyncGenerator<InputSlice> {
    for (const { path, source } of files) {
      let first = true;
      for await (const block of read(path)) {
        yield { block, start: 0, end: block.length, path: source, first };
        first = false;
      }
    }
  }
  return { reading, rows: rows(), files: files.map(({ source }) => source) };
}
