import { join } from 'node:path';
import type { Entry } from '../core/raft/types.ts';
import { type FileSystem, nodeFiles } from './file-system.ts';
import { segmentFile } from './files.ts';
import { FrameFileReader } from './frame-file.ts';
import { SEGMENT_KIND } from './read-log.ts';
import { decodeRecords } from './record.ts';

/**
 * Yields the valid Raft entries of closed log segments one by one, so that a large log need not be in memory. Used to make snapshots.
 *
 * An entry invalidates earlier entries with the same or a higher index, so it is only known at the end which entries are valid. Therefore everything
 * is read twice: first to find the few truncations, where the index went back, then for the entries.
 */
export async function* readEntries(
  dir: string,
  segments: readonly number[],
  { afterIndex, throughIndex }: { afterIndex: number; throughIndex: number },
  files: FileSystem = nodeFiles,
): AsyncGenerator<Entry> {
  const truncations = await findTruncations(files, dir, segments);
  let nextTruncation = 0;
  let position = 0;
  let lastIndex = afterIndex;
  for await (const { entry, where: segmentReader } of writtenEntries(files, dir, segments)) {
    if (lastIndex === throughIndex) return;
    while (nextTruncation < truncations.length && truncations[nextTruncation]!.position <= position) nextTruncation++;
    position++;
    const isOverwritten = nextTruncation < truncations.length && truncations[nextTruncation]!.indexMin <= entry.index;
    if (isOverwritten || entry.index <= afterIndex) continue;
    if (entry.index !== lastIndex + 1) throw segmentReader.damage(`entry ${entry.index} follows ${lastIndex}`);
    lastIndex = entry.index;
    yield entry;
  }
}

/** The positions at which the index went back, each with the lowest index written from there on, which invalidates earlier entries. */
async function findTruncations(
  files: FileSystem,
  dir: string,
  segments: readonly number[],
): Promise<{ position: number; indexMin: number }[]> {
  const truncations: { position: number; indexMin: number }[] = [];
  let position = 0;
  let lastIndex = 0;
  for await (const { entry } of writtenEntries(files, dir, segments)) {
    if (entry.index <= lastIndex) truncations.push({ position, indexMin: entry.index });
    lastIndex = entry.index;
    position++;
  }
  for (let i = truncations.length - 2; i >= 0; i--)
    truncations[i]!.indexMin = Math.min(truncations[i]!.indexMin, truncations[i + 1]!.indexMin);
  return truncations;
}

/** All entries in the order in which they were written, including invalid ones. */
async function* writtenEntries(
  files: FileSystem,
  dir: string,
  segments: readonly number[],
): AsyncGenerator<{ entry: Entry; where: FrameFileReader }> {
  for (const segment of segments) {
    const reader = await FrameFileReader.open(files, join(dir, segmentFile(segment)), SEGMENT_KIND, { allowsTrailingZeros: true });
    try {
      for (let payload = await reader.next(); payload; payload = await reader.next()) {
        for (const { entry } of decodeRecords(payload)) if (entry) yield { entry, where: reader };
      }
    } finally {
      await reader.close();
    }
  }
}
