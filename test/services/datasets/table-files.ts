import type { TableFile } from '../../../services/datasets/client.ts';
import type { TableOptions, TableReading, TextFormat } from '../../../services/datasets/contract.ts';
import { inferTable } from '../../../services/datasets/schema/infer-table.ts';

/** Files in memory, which come in blocks of `blockBytes`. */
export const tableFiles = (contents: readonly (string | Buffer)[], blockBytes = 1 << 20): TableFile[] =>
  contents.map((content, i) => {
    const bytes = Buffer.from(content as string);
    async function* read(start: number, length: number): AsyncGenerator<Uint8Array> {
      const end = Math.min(bytes.length, start + length);
      for (let at = start; at < end; at += blockBytes) yield bytes.subarray(at, Math.min(end, at + blockBytes));
    }
    return { path: `/in/${i}`, size: bytes.length, isCompressed: false, read };
  });

/** How files are read. `query`: the columns that it names. */
export const readingOf = (
  contents: readonly (string | Buffer)[],
  { format = 'csv', query = '', ...options }: TableOptions & { format?: TextFormat; query?: string } = {},
): Promise<TableReading> => inferTable(tableFiles(contents), format, new Set(query.split(' ').filter(Boolean)), options);

/** `name type` of each column. */
export const columnsOf = async (...args: Parameters<typeof readingOf>): Promise<string[]> =>
  (await readingOf(...args)).columns.map(({ name, type }) => `${name} ${type}`);
