import { existsSync, lstatSync, lutimesSync, readdirSync, rmSync, type Stats } from 'node:fs';
import { join } from 'node:path';

/**
 * Records the files in a container's working directory before a task's first attempt, so that each attempt and the next task start with the same
 * ones. The checks are synchronous, because asynchronous I/O would take longer than a short attempt.
 */
export class InitialFiles {
  readonly #work: string;
  readonly #initial: Entries;

  constructor(work: string) {
    this.#work = work;
    this.#initial = entriesOf(work);
  }

  /**
   * Removes what programs have left behind. After a `command`, that includes subdirectories, where Make would find the results of another
   * instance up to date. After another `attempt` they stay as they are, because a module that is still loaded may need its files.
   * After a task, the files are marked as unread again (tubo/file-reads.ts).
   * @param emptied other directories to empty. @returns false if any of the initial files was removed or changed
   */
  restore(after: Ended, emptied: readonly string[]): boolean {
    try {
      for (const directory of emptied) if (existsSync(directory)) restore(directory, new Map(), after);
      return restore(this.#work, this.#initial, after);
    } catch {
      return false;
    }
  }
}

type Ended = 'attempt' | 'command' | 'task';

/** These are slow to make again or to check, and hold no results. */
const KEPT_FOR_TASK = ['__pycache__', 'node_modules'];

type Entries = Map<string, { version: string; mtime?: Date; entries?: Entries }>;

const versionOf = (found: Stats): string => (found.isDirectory() ? `${found.mode}` : `${found.ctimeMs} ${found.size}`);

function entriesOf(directory: string): Entries {
  return new Map(
    readdirSync(directory).map((name) => {
      const found = lstatSync(join(directory, name));
      const version = versionOf(found);
      return [name, found.isDirectory() ? { version, mtime: found.mtime, entries: entriesOf(join(directory, name)) } : { version }];
    }),
  );
}

function restore(directory: string, initial: Entries, after: Ended, isTop = true): boolean {
  const isKept = (name: string): boolean => after === 'command' && KEPT_FOR_TASK.includes(name);
  // Retries, because a process that is being killed may still create files.
  for (const name of readdirSync(directory))
    if (!initial.has(name) && (isTop || !isKept(name)))
      rmSync(join(directory, name), { recursive: true, force: true, maxRetries: 5, retryDelay: 20 });
  return [...initial].every(([name, { version, mtime, entries }]) => {
    const path = join(directory, name);
    const found = lstatSync(path);
    if (versionOf(found) !== version) return false;
    if (after === 'task' && found.isFile() && found.atimeMs !== 0) lutimesSync(path, 0, found.mtime);
    if (!entries || after === 'attempt' || isKept(name)) return true;
    const isRestored = restore(path, entries, after, false);
    if (found.mtime.getTime() !== mtime!.getTime()) lutimesSync(path, found.atime, mtime!);
    return isRestored;
  });
}
