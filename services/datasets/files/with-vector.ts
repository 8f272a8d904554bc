/** Reads a data file and its deletion vector as one Parquet file. */
import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import { vectorAt } from '../../base/deletion-vectors.ts';
import { DatasetError } from '../contract.ts';
import { deletedPositions } from '../core/deletion-vector.ts';
import type { TableFile } from '../schema/samples.ts';

export interface OpenFile {
  read(position: number, length: number): Promise<Buffer>;
  close(): Promise<unknown>;
}

const READ_BYTES = 1 << 20;

/** Opens any other path as it is. */
export async function openWithVector(path: string, open: (path: string) => Promise<OpenFile>): Promise<OpenFile> {
  const found = vectorAt(path);
  if (!found) return open(path);
  const { dataFile, dataBytes } = found;
  let data: Promise<OpenFile> | undefined;
  let vector: Promise<Buffer> | undefined;
  const readData = async (start: number, end: number): Promise<Buffer> => (await (data ??= open(dataFile))).read(start, end - start);
  return {
    async read(start, length) {
      const end = start + length;
      if (end <= dataBytes) return readData(start, end);
      vector ??= open(path).then((file) => unpack(path, file).finally(() => file.close()));
      const [head, tail] = await Promise.all([start < dataBytes ? readData(start, dataBytes) : Buffer.alloc(0), vector]);
      return Buffer.concat([head, tail.subarray(Math.max(0, start - dataBytes), end - dataBytes)]);
    },
    close: async () => (await data?.catch(() => undefined))?.close(),
  };
}

async function unpack(path: string, file: OpenFile): Promise<Buffer> {
  const parts: Buffer[] = [];
  do parts.push(await file.read(parts.length * READ_BYTES, READ_BYTES));
  while (parts.at(-1)!.length === READ_BYTES);
  return promisify(gunzip)(Buffer.concat(parts)).catch((cause) => {
    throw new DatasetError('InputCorrupt', `the deletion vector ${path} is damaged`, { cause });
  });
}

/** Undefined for a file without a vector. */
export async function readVector(file: TableFile): Promise<Buffer | undefined> {
  const start = vectorAt(file.path)?.dataBytes;
  if (start === undefined) return undefined;
  const parts: Uint8Array[] = [];
  for await (const part of file.read(start, file.size - start)) parts.push(part);
  return Buffer.concat(parts);
}

export async function readDeletedPositions(file: TableFile): Promise<number[]> {
  const vector = await readVector(file);
  return vector ? deletedPositions(vector, file.size - vector.length) : [];
}
