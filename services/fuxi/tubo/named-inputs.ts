/** Gives a container the files of its task's `inputs`. The node fetches each version once, and containers get hard links to it. */

import { once } from 'node:events';
import { lstatSync, rmSync } from 'node:fs';
import { cp, link, open, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { inParallelUntilFailure } from '../../base/in-parallel.ts';
import { FileInput, type Storage } from '../../datasets/files/input-files.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { BatchRequest } from '../batch-contract.ts';
import { FuxiError } from '../contract.ts';
import { downloadFiles, makeReadableDirectory } from '../files/local-files.ts';
import type { NamedFile } from '../files-contract.ts';
import type { Packages } from './packages.ts';
import type { RunnerProcess } from './runner-process.ts';

const FILES_AT_ONCE = 16;
/** The modification time of a cached file, in seconds. Without a sandbox nothing stops a program from writing, so that is detected. A zip archive needs a year after 1980. */
const PRISTINE_TIME = 1_000_000_000;

const isPristine = (path: string, size: number): boolean => {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  return stats?.mtimeMs === PRISTINE_TIME * 1_000 && stats.size === size;
};

export class NamedInputs {
  readonly #packages: Packages;
  readonly #pangu: PanguClient;
  readonly #input: FileInput;
  /** A container's directory lasts as long as its runner. */
  readonly #provided = new WeakMap<RunnerProcess, { lists: string; files: NamedFile[] }>();

  constructor(packages: Packages, storage: Storage, sharedDirectories: readonly string[]) {
    this.#packages = packages;
    this.#pangu = storage.pangu;
    this.#input = new FileInput(storage, sharedDirectories, { kind: 'file' });
  }

  async provide({ job, fileInputs }: BatchRequest, directory: string, runner: RunnerProcess, signal: AbortSignal): Promise<void> {
    const named = Object.entries(fileInputs?.named ?? {});
    if ((this.#provided.get(runner)?.lists ?? '') === `${named}`) return;
    await rm(directory, { recursive: true, force: true });
    const files: NamedFile[] = [];
    for (const [port, list] of named) {
      makeReadableDirectory(join(directory, port));
      for (const file of JSON.parse(String(await this.#pangu.readFile(list))) as NamedFile[])
        files.push({ ...file, name: `${port}/${file.name}` });
    }
    const linking = inParallelUntilFailure(files, FILES_AT_ONCE, async (file) => {
      // A writer chooses the version of its file, so teams share nothing.
      const cached = await this.#fetch(JSON.stringify([job.quotaGroup, job.user, file.content]), file);
      signal.throwIfAborted();
      makeReadableDirectory(dirname(join(directory, file.name)));
      await link(cached, join(directory, file.name)).catch(() => cp(cached, join(directory, file.name), { preserveTimestamps: true }));
    });
    // Other containers may wait for the same download, so it goes on.
    await Promise.race([linking, once(signal, 'abort')]);
    signal.throwIfAborted();
    this.#provided.set(runner, { lists: `${named}`, files });
  }

  /** Errors: InvalidJob. */
  assertUnchanged(directory: string, runner: RunnerProcess): void {
    const changed = this.#provided.get(runner)?.files.find(({ name, size }) => !isPristine(join(directory, name), size));
    if (changed)
      throw new FuxiError('InvalidJob', `a program has changed the input ${changed.name}, which is read-only and shared; change a copy`);
  }

  async #fetch(key: string, file: NamedFile): Promise<string> {
    const create = async (directory: string): Promise<void> => {
      await downloadFiles(this.#input, [file], () => join(directory, 'file'));
      await using handle = await open(join(directory, 'file'));
      // The time vouches for the bytes, also after a power loss.
      await handle.datasync();
      await handle.utimes(PRISTINE_TIME, PRISTINE_TIME);
    };
    const path = join(await this.#packages.input(key, create), 'file');
    if (isPristine(path, file.size)) return path;
    rmSync(dirname(path), { recursive: true, force: true });
    return join(await this.#packages.input(key, create), 'file');
  }
}
