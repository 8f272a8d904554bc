import { join } from 'node:path';
import type { Entry } from '../core/raft/types.ts';
import { type FileSystem, nodeFiles } from './file-system.ts';
import { segmentFile } from './files.ts';
import { FrameFileReader } from './frame-file.ts';
import { SEGMENT_KIND } from './read-log.ts';
import { decodeRecords } from './record.ts';

/**
 * Yields the valid entries of closed segments one by one, so that a large log need not be in memory.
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
  const steps = await stepsBack(files, dir, segments);
  let step = 0;
  let position = 0;
  let last = afterIndex;
  for await (const { entry, where } of writtenEntries(files, dir, segments)) {
    if (last === throughIndex) return;
    while (step < steps.length && steps[step]!.position <= position) step++;
    position++;
    const voided = step < steps.length && steps[step]!.indexMin <= entry.index;
    if (voided || entry.index <= afterIndex) continue;
    if (entry.index !== last + 1) throw where.damage(`entry ${entry.index} follows ${last}`);
    last = entry.index;
    yield entry;
  }
}

/** The positions at which the index went back, each with the lowest index written from there on. Earlier entries from that index on are invalid. */
async function stepsBack(files: FileSystem, dir: string, segments: readonly number[]): Promise<{ position: number; indexMin: number }[]> {
  const steps: { position: number; indexMin: number }[] = [];
  let position = 0;
  let last = 0;
  for await (const { entry } of writtenEntries(files, dir, segments)) {
    if (entry.index <= last) steps.push({ position, indexMin: entry.index });
    last = entry.index;
    position++;
  }
  for (let i = steps.length - 2; i >= 0; i--) steps[i]!.indexMin = Math.min(steps[i]!.indexMin, steps[i + 1]!.indexMin);
  return steps;
}

/** All entries in the order in which they were written, including invalid ones. */
async function* writtenEntries(
  files: FileSystem,
  dir: string,
  segments: readonly number[],
): AsyncGenerator<{ entry: Entry; where: FrameFileReader }> {
  for (const segment of segments) {
    const reader = await FrameFileReader.open(files, join(dir, segmentFile(segment)), SEGMENT_KIND, { zerosEnd: true });
    try {
      for (let payload = await reader.next(); payload; payload = await reader.next()) {
        for (const { entry } of decodeRecords(payload)) if (entry) yield { entry, where: reader };
      }
    } finally {
      await reader.close();
    }
  }
}
