import { buffer } from 'node:stream/consumers';
import { COMPRESSION_HEADER_BYTES, detectCompression, isZip } from '../core/compression.ts';
import type { TableFile } from './samples.ts';

/** Whether one of the files is a zip file or a workbook, whatever its name. @param files they are read as they are stored */
export async function hasArchive(files: readonly TableFile[]): Promise<boolean> {
  const isArchive = async ({ path, read }: TableFile): Promise<boolean> =>
    isZip(detectCompression(path, await buffer(read(0, COMPRESSION_HEADER_BYTES))));
  return (await Promise.all(files.map(isArchive))).includes(true);
}
