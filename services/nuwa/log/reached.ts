import { join } from 'node:path';
import type { FileSystem } from './file-system.ts';
import { reachedFile, syncDir } from './files.ts';

/**
 * Records the highest segment number of Nuwa's log in the name of an empty file, `reached-<number>`. Without it, a log whose last segments were lost
 * would look complete, and the server would start without votes and entries that it had acknowledged. The file is written after the segment itself is
 * durable, so the number is never too high.
 */
export class LastSegmentMarker {
  readonly #dir: string;
  readonly #files: FileSystem;
  #segment: number;

  constructor(dir: string, segment: number, files: FileSystem) {
    this.#dir = dir;
    this.#segment = segment;
    this.#files = files;
  }

  async note(segment: number): Promise<void> {
    const before = this.#segment;
    if (segment === before) return;
    const file = await this.#files.open(join(this.#dir, reachedFile(segment)), 'w', 0o600);
    await file.close();
    await syncDir(this.#dir, this.#files);
    this.#segment = segment;
    if (before > 0) await this.#files.remove(join(this.#dir, reachedFile(before))); // if a crash brings the old file back, its lower number does no harm
  }
}
