import { type ArchiveChoice, DatasetError, type TableFormat } from '../contract.ts';
import { compressionOf, isZipName } from '../core/compression.ts';
import { archivesFor } from './infer-members.ts';
import type { TableFile } from './samples.ts';

const FORMATS: Readonly<Record<string, TableFormat>> = {
  csv: 'csv',
  tsv: 'csv',
  xlsx: 'csv',
  xlsm: 'csv',
  json: 'json',
  jsonl: 'json',
  ndjson: 'json',
  parquet: 'parquet',
  pq: 'parquet',
};
const START_BYTES = 64;

/** Files without a known extension, such as the parts that jobs write, count as having the format of the first of them that is not empty. */
export async function detectFormat(given: readonly TableFile[], options?: ArchiveChoice): Promise<TableFormat> {
  // The first zip file stands for all. Workbooks need not be opened.
  const zip = given.find(({ path, size }) => isZipName(path) && size > 0);
  const files = [...given.filter(({ path }) => !isZipName(path)), ...((await zip?.open?.(archivesFor(options)))?.files ?? [])];
  const formatByExtension = ({ path, format }: TableFile): TableFormat | undefined =>
    format ??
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
  throw new DatasetError(
    'InputCorrupt',
    `${given[0]!.path} and the files beside it have several formats (${formats.join(', ')}); name those of one, such as *.csv`,
  );
}

async function formatByContent(file: TableFile): Promise<TableFormat> {
  const parts: Uint8Array[] = [];
  if (!file.isCompressed) for await (const part of file.read(0, START_BYTES)) parts.push(part);
  const start = String(Buffer.concat(parts));
  return start.startsWith('PAR1') ? 'parquet' : /^\uFEFF?\s*(\{|\[\s*[{\]])/.test(start) ? 'json' : 'csv';
}
