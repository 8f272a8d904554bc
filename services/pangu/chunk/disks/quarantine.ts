/**
 * Quarantine for chunk files that have no row in the database: `<directory>/quarantine/<yyyy-mm-dd>/<chunk>`, by the day (UTC) of the move. Such a
 * file may be garbage, or the database may come from an old backup and a newer one may be restored next week. So the file is only moved, and deleted
 * after a period longer than the age of the oldest backup, or when its space is needed. A request for the chunk restores it.
 */
import { access, link, mkdir, readdir, rename, rmdir, stat, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { faultPoint } from '../../../base/fault-points.ts';
import { DirectorySync } from '../directory-sync.ts';

const DAY = /^\d{4}-\d{2}-\d{2}$/;
const DAY_MS = 24 * 3600_000;

export interface Quarantined {
  chunk: string;
  day: string;
}

export class Quarantine {
  readonly #chunksPath: string;
  readonly #path: string;
  /** Days that have a directory, oldest first. Most disks have none; then looking up a chunk costs nothing. */
  #days: string[];

  private constructor(directory: string, days: string[]) {
    this.#chunksPath = join(directory, 'chunks');
    this.#path = join(directory, 'quarantine');
    this.#days = days;
  }

  static async open(directory: string): Promise<Quarantine> {
    const names = await readdir(join(directory, 'quarantine')).catch(ignoreMissing);
    return new Quarantine(directory, names.filter((name) => DAY.test(name)).sort());
  }

  get isEmpty(): boolean {
    return this.#days.length === 0;
  }

  /** Moves a chunk file to quarantine. @returns false if it does not exist */
  async add(chunk: string, nowMs: number): Promise<boolean> {
    const day = dayOf(nowMs);
    if (!this.#days.includes(day)) {
      await mkdir(join(this.#path, day), { recursive: true });
      await syncDirectories(this.#path, join(this.#path, '..'));
      this.#days = [...this.#days, day].sort();
    }
    const [from, to] = [join(this.#chunksPath, chunk), join(this.#path, day, chunk)];
    try {
      await rename(from, to);
      faultPoint('quarantine.taken');
      // `rename` does nothing if both names belong to the same file, so delete the old name.
      await unlink(from).catch(ignoreMissing);
      return true;
    } catch (error) {
      ignoreMissing(error as NodeJS.ErrnoException);
      return false;
    }
  }

  /** Restores a chunk file. @returns false if it is not in quarantine, or if a file with its name exists */
  async restore(chunk: string): Promise<boolean> {
    for (const day of [...this.#days].reverse()) {
      const quarantinedPath = join(this.#path, day, chunk);
      try {
        // Never overwrites a file that was created meanwhile.
        await link(quarantinedPath, join(this.#chunksPath, chunk));
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code === 'ENOENT') continue;
        if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
        throw error;
      }
      await syncDirectories(this.#chunksPath);
      faultPoint('quarantine.linked');
      await unlink(quarantinedPath).catch(ignoreMissing);
      return true;
    }
    return false;
  }

  async find(chunk: string): Promise<Quarantined | undefined> {
    for (const day of [...this.#days].reverse()) {
      const isThere = await access(this.pathOf({ chunk, day })).then(() => true, ignoreMissing);
      if (isThere === true) return { chunk, day };
    }
    return undefined;
  }

  /** All quarantined chunks, oldest day first. */
  async *list(): AsyncIterable<Quarantined> {
    for (const day of this.#days)
      for (const chunk of (await readdir(join(this.#path, day)).catch(ignoreMissing)).sort()) yield { chunk, day };
  }

  pathOf({ chunk, day }: Quarantined): string {
    return join(this.#path, day, chunk);
  }

  /** Deletes files that were moved here more than `keepMs` ago. @returns the number of deleted files */
  async deleteOld(nowMs: number, keepMs: number): Promise<number> {
    let deleted = 0;
    // A date parses as the start of its day, so add a day.
    while (this.#days[0] !== undefined && Date.parse(this.#days[0]) + DAY_MS + keepMs <= nowMs)
      deleted += (await this.#deleteOldest()).files;
    return deleted;
  }

  /** Deletes the oldest files until this many bytes are freed or none are left. @returns the number of deleted files, and their bytes on disk */
  async reclaimSpace(bytes: number): Promise<{ files: number; bytes: number }> {
    const total = { files: 0, bytes: 0 };
    while (total.bytes < bytes && this.#days.length > 0) {
      const { files, bytes: freed } = await this.#deleteOldest(bytes - total.bytes);
      total.files += files;
      total.bytes += freed;
    }
    return total;
  }

  /** Deletes files of the oldest day until enough bytes are freed. */
  async #deleteOldest(enoughBytes = Number.POSITIVE_INFINITY): Promise<{ files: number; bytes: number }> {
    const day = this.#days[0]!;
    const directory = join(this.#path, day);
    const total = { files: 0, bytes: 0 };
    for (const name of await readdir(directory).catch(ignoreMissing)) {
      if (total.bytes >= enoughBytes) return total;
      const path = join(directory, name);
      const { blocks } = await stat(path).catch(() => ({ blocks: 0 })); // in units of 512 bytes on every file system
      await unlink(path).catch(ignoreMissing);
      total.files++;
      total.bytes += blocks * 512;
    }
    this.#days = this.#days.slice(1); // so that the next file creates the directory again
    await rmdir(directory).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOTEMPTY') return ignoreMissing(error);
      this.#days = [...new Set([day, ...this.#days])].sort();
    });
    return total;
  }
}

const dayOf = (ms: number): string => new Date(ms).toISOString().slice(0, 10);

async function syncDirectories(...paths: string[]): Promise<void> {
  for (const path of paths) {
    const directory = new DirectorySync(path);
    await directory.sync().finally(() => directory.close());
  }
}

function ignoreMissing(error: NodeJS.ErrnoException): never[] {
  if (error.code === 'ENOENT') return [];
  throw error;
}
