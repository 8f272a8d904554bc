/**
 * Splits decide which bytes of which files each instance reads. A file is cut into ranges of about one chunk, so that a range can be
 * read from a local disk. Small files share an instance up to that length, and up to a number of files. If the number of instances is fixed, the
 * ranges are distributed in file order so that each instance gets about the same number of bytes.
 * Splits ignore record boundaries; the reader handles records that span two ranges (see services/datasets/core/records.ts).
 */
import type { SplitsFile } from '../../../datasets/contract.ts';
import type { InstanceInputs } from './planned-job.ts';

export interface InputFile {
  path: string;
  size: number;
  /** Length of one split of this file. */
  splitBytes: number;
  /** The file can only be read from its beginning, for example because it is compressed, so it is a single split. */
  whole?: boolean;
  /** Offsets at which such a file can be split after all. */
  cuts?: readonly number[];
  /** The whole file is one record, even if it is empty. */
  record?: boolean;
  /** Nodes that store its chunks, by offset. */
  chunks: { offset: number; length: number; nodes: string[] }[];
}

export interface PlannedSplits extends InstanceInputs {
  splits: SplitsFile;
}

/**
 * Limits on the files per instance. Even a small file costs requests to Pangu, so many small files are spread over several instances. The lower
 * RECORDS_MAX applies if each file is one record, which a program may take long to process.
 */
const FILES_MAX = 500;
const RECORDS_MAX = 50;

/** With more ranges, the planner and the splits file would need too much memory. */
export const RANGES_MAX = 1_000_000;

/** Estimates the numbers of instances and ranges without creating them, so that a document that asks for one-byte splits can be rejected first. */
export function estimateSplitCounts(files: readonly InputFile[], instances: number | 'auto'): { instancesMin: number; rangesMax: number } {
  const rangesOf = ({ size, splitBytes, whole }: InputFile, round: (ratio: number) => number): number => {
    const splits = round(size / splitBytes);
    return whole ? Math.min(1, splits) : splits;
  };
  const ranges = (round: (ratio: number) => number): number => files.reduce((sum, file) => sum + rangesOf(file, round), 0);
  const empty = files.filter((file) => file.record && file.size === 0).length;
  const rangesMax = ranges(Math.ceil) + empty;
  return instances === 'auto'
    ? { instancesMin: ranges(Math.floor), rangesMax }
    : { instancesMin: instances, rangesMax: rangesMax + instances };
}

export type Range = [file: number, offset: number, length: number];

/** @param isFileByFile with `auto`, no instance reads more than one file */
export function planSplits(files: readonly InputFile[], instances: number | 'auto', isFileByFile = false): PlannedSplits {
  const packed = instances === 'auto' ? pack(files.flatMap(cutIntoRanges), files, isFileByFile) : divide(files, instances);
  return { splits: { files: files.map((file) => file.path), instances: packed }, ...instanceInputsOf(files, packed) };
}

/** Computes the input size and the preferred nodes of each instance. `instances` has the ranges that each one reads. */
export function instanceInputsOf(files: readonly Pick<InputFile, 'chunks'>[], instances: readonly Range[][]): InstanceInputs {
  const nodes = [...new Set(files.flatMap((file) => file.chunks.flatMap((chunk) => chunk.nodes)))].sort();
  const nodeIndex = new Map(nodes.map((node, index) => [node, index]));
  return {
    bytes: instances.map((ranges) => ranges.reduce((sum, [, , length]) => sum + length, 0)),
    preferred: instances.map((ranges) => nearest(ranges, files).map((node) => nodeIndex.get(node)!)),
    nodes,
  };
}

function cutIntoRanges(file: InputFile, index: number): Range[] {
  const { cuts = [], size } = file;
  if (cuts.length > 0) return [0, ...cuts].map((offset, i) => [index, offset, (cuts[i] ?? size) - offset]);
  const ranges: Range[] = file.record && file.size === 0 ? [[index, 0, 0]] : [];
  const length = file.whole ? Math.max(1, file.size) : file.splitBytes;
  for (let offset = 0; offset < file.size; offset += length) ranges.push([index, offset, Math.min(length, file.size - offset)]);
  return ranges;
}

function pack(ranges: Range[], files: readonly InputFile[], isFileByFile: boolean): Range[][] {
  const packed: Range[][] = [];
  let current: Range[] = [];
  let bytes = 0;
  for (const range of ranges) {
    const [file, , length] = range;
    const { splitBytes, record } = files[file]!;
    const filesMax = isFileByFile ? 1 : record ? RECORDS_MAX : FILES_MAX;
    if (current.length > 0 && (bytes + length > splitBytes || current.length >= filesMax)) {
      packed.push(current);
      current = [];
      bytes = 0;
    }
    current.push(range);
    bytes += length;
  }
  if (current.length > 0 || packed.length === 0) packed.push(current);
  return packed;
}

/** A part boundary snaps to a file boundary within this fraction of a part, so that no instance reads just a few bytes of a file. */
const SNAP_FRACTION = 0.05;

/** Divides all bytes, one file after the other, into equal parts, one for each instance. */
function divide(files: readonly InputFile[], instances: number): Range[][] {
  const starts = [0];
  for (const { size } of files) starts.push(starts.at(-1)! + size);
  const total = starts.at(-1)!;
  let file = 0;
  let offset = 0;
  return Array.from({ length: instances }, (_, instance) => {
    const isLast = instance === instances - 1;
    const end = isLast ? total : endOfPart(files, starts, total / instances, instance + 1);
    const ranges: Range[] = [];
    for (; file < files.length && (isLast || starts[file]! + offset < end); file++, offset = 0) {
      const { size, splitBytes, whole, record } = files[file]!;
      if (record && size === 0) ranges.push([file, 0, 0]);
      const until = Math.min(size, end - starts[file]!);
      while (offset < until) {
        const length = whole ? size : Math.min(until - offset, splitBytes - (offset % splitBytes));
        ranges.push([file, offset, length]);
        offset += length;
      }
      if (offset < size) break;
    }
    return ranges;
  });
}

function endOfPart(files: readonly InputFile[], starts: readonly number[], partBytes: number, parts: number): number {
  const wanted = partBytes * parts;
  let [low, high] = [0, files.length];
  while (high - low > 1) {
    const middle = (low + high) >> 1;
    if (starts[middle]! <= wanted) low = middle;
    else high = middle;
  }
  const nearest = wanted - starts[low]! < starts[high]! - wanted ? starts[low]! : starts[high]!;
  return files[low]!.whole || Math.abs(nearest - wanted) <= SNAP_FRACTION * partBytes ? nearest : Math.round(wanted);
}

/** Binary search for the index of the last chunk that begins at or before `offset`. A large file has many chunks and ranges. */
function chunkAt(chunks: InputFile['chunks'], offset: number): number {
  let [low, high] = [0, chunks.length];
  while (high - low > 1) {
    const middle = (low + high) >> 1;
    if (chunks[middle]!.offset <= offset) low = middle;
    else high = middle;
  }
  return low;
}

/** Returns the nodes that store the most bytes of the ranges, at most three. */
function nearest(ranges: readonly Range[], files: readonly Pick<InputFile, 'chunks'>[]): string[] {
  const bytesByNode = new Map<string, number>();
  for (const [file, offset, length] of ranges) {
    const { chunks } = files[file]!;
    for (let i = chunkAt(chunks, offset); i < chunks.length && chunks[i]!.offset < offset + length; i++) {
      const chunk = chunks[i]!;
      const overlap = Math.min(offset + length, chunk.offset + chunk.length) - Math.max(offset, chunk.offset);
      if (overlap <= 0) continue;
      for (const node of chunk.nodes) bytesByNode.set(node, (bytesByNode.get(node) ?? 0) + overlap);
    }
  }
  return [...bytesByNode]
    .sort(([nodeA, bytesA], [nodeB, bytesB]) => bytesB - bytesA || (nodeA < nodeB ? -1 : 1))
    .slice(0, 3)
    .map(([node]) => node);
}
