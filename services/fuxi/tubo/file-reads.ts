/**
 * Observes which of its files a task reads, in any language and also in native code and child processes. Each container has its own copies, whose
 * access time is set to zero. The kernel moves it at the first read, also under `relatime`. Where it doesn't, a file counts as read.
 */
import { constants, lstatSync, lutimesSync, readdirSync, readFileSync, type Stats, statSync } from 'node:fs';
import { copyFile, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { tryOr } from '../../base/errors.ts';
import type { UsedFiles } from '../batch-contract.ts';
import type { Program } from '../contract.ts';
import { rangesOf } from '../core/plan/instance-ranges.ts';
import { BUILD_FILE, BUILD_RECORD } from '../core/reuse/file-order.ts';
import {
  comparePaths,
  DOCUMENT_FILE,
  DOCUMENTATION,
  joinUsedFiles,
  kindOf,
  SEARCHED_BYTES_MAX,
  SOURCE_FILE,
  traitsOf,
} from '../core/reuse/used-files.ts';

/** What a file system's access times show. With `reads`, it can also clone a file without a trace, as `cp` does on XFS, Btrfs and APFS. */
export type AccessTimes = 'reads and copies' | 'reads' | 'nothing';

/** Some systems move the access time only if it is before the modification time. */
const isUnread = (stats: Stats | undefined): boolean => stats !== undefined && stats.atimeMs === 0 && stats.mtimeMs > 0;

const markUnread = (path: string, { mtime }: Stats): void => lutimesSync(path, 0, mtime);

export async function probeAccessTimes(parent: string): Promise<AccessTimes> {
  const directory = await mkdtemp(join(parent, 'probe-'));
  const file = join(directory, 'file');
  const leavesTrace = async (use: () => Promise<unknown>): Promise<boolean> => {
    markUnread(file, lstatSync(file));
    if (!isUnread(lstatSync(file))) return false;
    await use();
    return !isUnread(lstatSync(file));
  };
  try {
    // Btrfs stores a smaller file inline, and can't always clone it.
    await writeFile(file, Buffer.alloc(8_192, 1));
    if (!(await leavesTrace(() => readFile(file)))) return 'nothing';
    const copy = (): Promise<void> => copyFile(file, join(directory, 'copy'), constants.COPYFILE_FICLONE);
    return (await leavesTrace(copy)) ? 'reads and copies' : 'reads';
  } finally {
    await rm(directory, { recursive: true });
  }
}

export class FileReads {
  readonly #directory: string;
  readonly #paths: string[];
  readonly #accessTimes: AccessTimes;
  /** The notebooks, queries and job documents. Set only if a copy may leave no trace. */
  readonly #ofKinds: Set<string>;
  /** The positions of the files that count for all tasks with these files. */
  #shared = new Set<number>();
  /** When each file's inode had last changed before the task. A program that restores an access time changes it. */
  #changedAtMs: (number | undefined)[] = [];

  /** Marks the files that are in the directory now as unread. No program may run there yet. */
  constructor(directory: string, accessTimes: AccessTimes) {
    this.#directory = directory;
    this.#accessTimes = accessTimes;
    this.#paths = filesBelow(directory, '')
      .filter((path) => !BUILD_RECORD.test(path))
      .sort(comparePaths);
    this.#ofKinds = new Set(accessTimes === 'reads' ? this.#paths.filter((path) => hasKind(directory, path)) : []);
    for (const path of this.#paths) markUnread(join(directory, path), lstatSync(join(directory, path)));
  }

  /** What was read so far, such as a lock file, counts for each task, although the runner marks the files as unread between tasks. */
  shareReads(): void {
    this.#shared = new Set([...this.#paths.keys()].filter((position) => this.#wasRead(position)));
  }

  /** Call when the files are ready for a task. */
  beginTask(): void {
    this.#changedAtMs = this.#paths.map((_, position) => this.#statsOf(position)?.ctimeMs);
  }

  usedBy(program: Program): UsedFiles | undefined {
    if (this.#accessTimes === 'nothing') return undefined;
    // Interpreters read their source files, but a command may copy a whole directory to work there.
    const isObserved = (path: string): boolean =>
      this.#accessTimes === 'reads and copies' ||
      program.kind === 'sql' ||
      DOCUMENTATION.test(path) ||
      ((SOURCE_FILE.test(path) || BUILD_FILE.test(path) || this.#ofKinds.has(path)) && program.kind !== 'command');
    const used = this.#paths.flatMap((path, position) =>
      this.#shared.has(position) || !isObserved(path) || this.#wasRead(position) ? position : [],
    );
    return joinUsedFiles([{ count: this.#paths.length, ranges: rangesOf(used) }]);
  }

  /** A file that was moved or removed counts too. */
  #wasRead(position: number): boolean {
    const stats = this.#statsOf(position);
    return !isUnread(stats) || stats!.ctimeMs !== (this.#changedAtMs[position] ?? stats!.ctimeMs);
  }

  /** A link counts as read if its target was read. */
  #statsOf(position: number): Stats | undefined {
    return tryOr(() => statSync(join(this.#directory, this.#paths[position]!)), undefined);
  }
}

function hasKind(directory: string, path: string): boolean {
  const file = join(directory, path);
  const text = DOCUMENT_FILE.test(path) && lstatSync(file).size <= SEARCHED_BYTES_MAX ? readFileSync(file, 'latin1') : undefined;
  return kindOf({ path, ...traitsOf(path, text) }) !== undefined;
}

const filesBelow = (directory: string, prefix: string): string[] =>
  readdirSync(join(directory, prefix), { withFileTypes: true }).flatMap((entry) =>
    entry.isDirectory() ? filesBelow(directory, `${prefix}${entry.name}/`) : entry.isFile() ? prefix + entry.name : [],
  );
