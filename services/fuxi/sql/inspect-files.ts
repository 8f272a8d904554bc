/** Looks into the files of a table while a task is planned, without reading their rows. */
import { inParallel } from '../../base/in-parallel.ts';
import type { TableFormat } from '../../datasets/contract.ts';
import { compressionOf } from '../../datasets/core/compression.ts';
import { readFooter, readRowGroup } from '../../datasets/core/parquet-footer.ts';
import { readFooterBytes } from '../../datasets/parquet/infer-parquet-schema.ts';
import type { TableFile } from '../../datasets/schema/samples.ts';
import { FuxiError } from '../contract.ts';
import type { RowGroupSize } from '../core/row-ranges.ts';

const FORMATS: Readonly<Record<string, TableFormat>> = {
  csv: 'csv',
  tsv: 'csv',
  json: 'json',
  jsonl: 'json',
  ndjson: 'json',
  parquet: 'parquet',
  pq: 'parquet',
};
const FILES_AT_ONCE = 16;
const START_BYTES = 64;

/** Files without a known extension, such as the parts that jobs write, count as having the format of the first of them that is not empty. */
export async function detectFormat(files: readonly TableFile[]): Promise<TableFormat> {
  const formatByExtension = ({ path }: TableFile): TableFormat | undefined =>
    FORMATS[
      path
        .toLowerCase()
        .split('.')
        .at(compressionOf(path) ? -2 : -1)!
    ];
  const unrecognized = files.find((file) => !formatByExtension(file) && file.size > 0);
  const formats = [
    ...new Set([...files.flatMap((file) => formatByExtension(file) ?? []), ...(unrecognized ? [await formatByContent(unrecognized)] : [])]),
  ].sort();
  if (formats.length <= 1) return formats[0] ?? 'csv';
  throw new FuxiError(
    'InputCorrupt',
    `${files[0]!.path} and the files beside it have several formats (${formats.join(', ')}); name those of one, such as *.csv`,
  );
}

async function formatByContent(file: TableFile): Promise<TableFormat> {
  const parts: Uint8Array[] = [];
  if (!file.isCompressed) for await (const part of file.read(0, START_BYTES)) parts.push(part);
  const start = String(Buffer.concat(parts));
  return start.startsWith('PAR1') ? 'parquet' : /^\uFEFF?\s*(\{|\[\s*[{\]])/.test(start) ? 'json' : 'csv';
}

/** Errors: InputCorrupt. */
export async function readRowGroupSizes(files: readonly TableFile[]): Promise<RowGroupSize[][]> {
  const sizes: RowGroupSize[][] = [];
  const readFile = async ([i, file]: [number, TableFile]): Promise<void> => {
    const end = await readFooterBytes(file);
    try {
      const { description, groups } = readFooter(end);
      sizes[i] = groups
        .map((span) => readRowGroup(description, span))
        .map(({ rows, chunks }) => ({ rows, bytes: chunks.reduce((sum, { start, end }) => sum + end - start, 0) }));
    } catch (error) {
      throw error instanceof RangeError ? new FuxiError('InputCorrupt', `${file.path} can't be read as Parquet: ${error.message}`) : error;
    }
  };
  await inParallel(files.entries(), FILES_AT_ONCE, () => true, readFile);
  return sizes;
}
