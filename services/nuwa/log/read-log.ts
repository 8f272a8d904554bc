import { join } from 'node:path';
import type { Entry, HardState } from '../core/raft/types.ts';
import { LogDamage } from './damage.ts';
import { type FileSystem, nodeFiles } from './file-system.ts';
import { segmentFile } from './files.ts';
import { FILE_HEADER_BYTES, FRAME_HEADER_BYTES, saltOf, scanFrames } from './frame.ts';
import { decodeRecords } from './record.ts';

export const SEGMENT_KIND = 'NUWALOG2';

export interface ReadSegment {
  salt: Buffer;
  /** Where the last intact frame (a checksummed group of records) ends. */
  endOffset: number;
  fileBytes: number;
  frames: number;
  /** Whether an incomplete frame from a crash follows the last intact one. */
  torn: boolean;
  /** The highest index of its entries; 0 if it has none. */
  maxIndex: number;
}

/** Replays the segments of Nuwa's log at a server's start, and collects the valid Raft entries and the hard state (term and vote). */
export class LogReader {
  /** Consecutive entries, starting after `afterIndex`. */
  readonly entries: Entry[] = [];
  hardState: HardState = { term: 0, vote: undefined };
  readonly #afterIndex: number;
  readonly #files: FileSystem;

  /** Entries up to `afterIndex` are in a snapshot. */
  constructor(afterIndex: number, files: FileSystem = nodeFiles) {
    this.#afterIndex = afterIndex;
    this.#files = files;
  }

  get lastIndex(): number {
    return this.#afterIndex + this.entries.length;
  }

  /** Reads the next segment; call this in order. `last`: no segment follows. Changes nothing on disk. Throws LogDamage. */
  async read(dir: string, segment: number, { last }: { last: boolean }): Promise<ReadSegment> {
    const path = join(dir, segmentFile(segment));
    const file = await this.#files.readFile(path);
    const salt = saltOf(file, SEGMENT_KIND);
    if (!salt) throw new LogDamage(path, 'its header is damaged');
    const { payloads, endOffset, after } = scanFrames(file, salt);
    if (after === 'damage') throw new LogDamage(path, `the record at byte ${endOffset} is damaged, but intact records follow it`);
    if (payloads.length === 0) throw new LogDamage(path, 'its first record, which every segment has, is damaged');
    const torn = after === 'torn' && !isZero(file, endOffset);
    if (torn && !last)
      throw new LogDamage(path, `it ends in the middle of a record at byte ${endOffset}, although another segment follows it`);
    let maxIndex = 0;
    let offset = FILE_HEADER_BYTES;
    for (const payload of payloads) {
      try {
        for (const { hardState, entry } of decodeRecords(payload)) {
          if (hardState) {
            if (hardState.term < this.hardState.term) throw new Error(`term ${hardState.term} after ${this.hardState.term}`);
            this.hardState = hardState;
          }
          if (!entry) continue;
          maxIndex = Math.max(maxIndex, entry.index);
          this.#take(entry);
        }
      } catch (error) {
        throw new LogDamage(path, `the record at byte ${offset} is invalid: ${(error as Error).message}`);
      }
      offset += FRAME_HEADER_BYTES + payload.length;
    }
    return { salt: Buffer.from(salt), endOffset, fileBytes: file.length, frames: payloads.length, torn, maxIndex };
  }

  /** An entry invalidates all earlier ones with the same or a higher index, which came from another leader. */
  #take(entry: Entry): void {
    const at = entry.index - this.#afterIndex - 1;
    if (at < 0) {
      // The snapshot includes this entry. Still drop the entries collected so far: they have higher indexes, so this one invalidates them.
      this.entries.length = 0;
      return;
    }
    if (at > this.entries.length) throw new Error(`entry ${entry.index} follows ${this.lastIndex}`);
    this.entries.length = at;
    this.entries.push(entry);
  }
}

/** Whether the rest of a segment is only preallocated zeros. */
function isZero(file: Buffer, from: number): boolean {
  for (let at = from; at < file.length; at++) if (file[at] !== 0) return false;
  return true;
}
