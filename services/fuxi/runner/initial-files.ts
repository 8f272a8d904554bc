import { lstatSync, readdirSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';

/**
 * Records the files in a container's working directory before its first attempt, so that each attempt starts with the same ones. The checks are
 * synchronous, because asynchronous I/O would take longer than a short attempt.
 */
export class InitialFiles {
  readonly #work: string;
  readonly #tmp: string;
  readonly #initial: Map<string, number>;

  constructor(work: string, tmp: string) {
    this.#work = work;
    this.#tmp = tmp;
    this.#initial = changeTimes(work);
  }

  /** Removes the files that an attempt left behind. @returns false if the attempt removed or changed any of the initial files. */
  async restore(): Promise<boolean> {
    try {
      const left = [
        ...readdirSync(this.#work).flatMap((name) => (this.#initial.has(name) ? [] : join(this.#work, name))),
        ...readdirSync(this.#tmp).map((name) => join(this.#tmp, name)),
      ];
      // Retries, because a process that is being killed may still create files.
      for (const path of left) await rm(path, { recursive: true, force: true, maxRetries: 5, retryDelay: 20 });
      const now = changeTimes(this.#work);
      return [...this.#initial].every(([name, changedAtMs]) => now.get(name) === changedAtMs);
    } catch {
      return false;
    }
  }
}

/** The change time (ctime) of each entry. Directories get 0, so they always count as unchanged: programs keep caches in them. */
function changeTimes(directory: string): Map<string, number> {
  return new Map(
    readdirSync(directory).map((name) => {
      const found = lstatSync(join(directory, name));
      return [name, found.isDirectory() ? 0 : found.ctimeMs];
    }),
  );
}
