/** Locates the part of an upstream instance's shuffle file that one reader needs: a partition, or a key range. A run is a sorted record list. */
import type { FileStat, PanguClient, PanguFile } from '../../../pangu/contract.ts';
import { FuxiError } from '../../contract.ts';
import type { KeyRange } from '../../core/records/key-ranges.ts';
import { byteRangeAround, decodeSamples, positionOf, type SampledRun } from '../../core/records/sampled-file.ts';
import { decodeTail, entryPosition, type RunExtent } from '../../core/records/shuffle-file.ts';

/** Size of the first read from the end of a file. Covers the footer, and an index of 2,700 partitions or most lists of key samples. */
const TAIL_BYTES = 64 << 10;

export interface ByteRange {
  offset: number;
  length: number;
}

export async function findPartition(pangu: PanguClient, file: PanguFile, partition: number): Promise<ByteRange> {
  const [run] = await findPartitions(pangu, file, [partition]);
  return run!;
}

/** Locates several partitions, whose numbers must be in ascending order. */
export async function findPartitions(pangu: PanguClient, file: PanguFile, partitions: readonly number[]): Promise<RunExtent[]> {
  const size = await sizeOf(pangu, file);
  let tail = await readTail(file, size, TAIL_BYTES);
  const first = decodeTail(tail, size, partitions[0]!);
  if (first.run === 'short') {
    const start = entryPosition(size, first.partitions, partitions[0]!);
    tail = await readExactly(file, start, size - start);
  }
  return partitions.map((partition) => {
    const { run } = decodeTail(tail, size, partition);
    if (run === 'short') throw new FuxiError('InputCorrupt', `the index of ${file.path} does not match the file's length`);
    return run;
  });
}

export async function findRange(pangu: PanguClient, file: PanguFile, { from, before }: KeyRange): Promise<ByteRange> {
  const run = await readSamples(pangu, file);
  const positionIn = async (bound: Uint8Array): Promise<number> => {
    const { offset, length } = byteRangeAround(run, bound);
    return offset + positionOf(await readExactly(file, offset, length), bound);
  };
  const [start, end] = await Promise.all([from ? positionIn(from) : 0, before ? positionIn(before) : run.length]);
  return { offset: start, length: end - start };
}

export async function readSamples(pangu: PanguClient, file: PanguFile): Promise<SampledRun> {
  const size = await sizeOf(pangu, file);
  const found = decodeSamples(await readTail(file, size, TAIL_BYTES), size);
  if (typeof found !== 'number') return found;
  const longer = decodeSamples(await readTail(file, size, found), size);
  if (typeof longer === 'number') throw new FuxiError('InputCorrupt', `the samples of ${file.path} do not match the file's length`);
  return longer;
}

/** An opened file usually knows its size. Asking again would double the number of requests that a reduce sends to Pangu's master. */
async function sizeOf(pangu: PanguClient, file: PanguFile & { stat?: FileStat }): Promise<number> {
  return (file.stat ?? (await pangu.stat(file.path))).size;
}

async function readTail(file: PanguFile, size: number, bytes: number): Promise<Buffer> {
  const length = Math.min(size, bytes);
  return readExactly(file, size - length, length);
}

/** A read returns fewer bytes only at the end of the file, which can't be inside a run. */
export async function readExactly(file: PanguFile, position: number, length: number): Promise<Buffer> {
  const bytes = await file.read(position, length);
  if (bytes.length < length) throw new FuxiError('InputCorrupt', `${file.path} ends at ${position + bytes.length}, in the middle of a run`);
  return bytes;
}
