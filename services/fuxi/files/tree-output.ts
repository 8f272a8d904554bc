/** Uploads the files that a program writes to `out` or to its `at`, as attachments of its task. */

import { createHash } from 'node:crypto';
import { closeSync, existsSync, fstatSync, lchownSync, lstatSync, openSync, readdirSync, readSync, unlinkSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { newId } from '../../base/ids.ts';
import { inParallelUntilFailure } from '../../base/in-parallel.ts';
import { TREE_VERSION_END } from '../../base/part-names.ts';
import { UNTRUSTED_READ, withPinned } from '../../base/untrusted-files.ts';
import type { FileStat, PanguFile } from '../../pangu/contract.ts';
import { FuxiError } from '../contract.ts';
import { filesProblem } from '../core/plan/file-names.ts';
import { comparePaths } from '../core/reuse/used-files.ts';
import { attachmentsIn, bytesOfFiles, savedDirectory, type TreeEntry } from '../files-contract.ts';
import type { AttemptAssignment } from '../runner/messages.ts';
import type { OutputCounts } from '../runner/output/output.ts';
import { FilesOutput } from '../runner/output/output-files.ts';
import type { RunnerServices } from '../runner/runner-services.ts';
import { makeReadableDirectory, seenTaskPath, taskPath } from './local-files.ts';

const UPLOADS_AT_ONCE = 16;
const BLOCK_BYTES = 1 << 20;
/** In base64 characters: 132 bits. */
const HASH_LENGTH = 22;

export interface OutDirectory {
  local: string;
  seen: string;
}

export interface OutputFile extends Pick<TreeEntry, 'name' | 'isUnwritten'> {
  path: string;
}

export class TreeOutput {
  readonly #assignment: AttemptAssignment;
  readonly #services: RunnerServices;
  readonly #id = newId();
  #calls = 0;
  #files = 0;

  constructor(assignment: AttemptAssignment, services: RunnerServices) {
    this.#assignment = assignment;
    this.#services = services;
  }

  /** An empty directory for one call. */
  open(): OutDirectory {
    const name = `${this.#id}/${this.#calls++}`;
    const [local, uid] = [taskPath(this.#services, 'out', name), this.#services.sandbox?.uid];
    makeReadableDirectory(local);
    if (uid !== undefined) lchownSync(local, uid, uid);
    return { local, seen: seenTaskPath(this.#assignment, this.#services, 'out', name) };
  }

  /** Moves the files to Pangu. The directories stay, so that `assertEmpty` finds what is written later. Errors: InvalidJob. */
  async upload({ local }: OutDirectory): Promise<TreeEntry[]> {
    return this.uploadFiles([...filesBelow(local)].map((name) => ({ name, path: join(local, name) })));
  }

  async uploadFiles(files: readonly OutputFile[]): Promise<TreeEntry[]> {
    const entries = files.map(({ path, ...file }) => ({ ...file, size: lstatSync(path).size, version: '' }));
    assertValidTree(entries);
    await inParallelUntilFailure([...entries.entries()], UPLOADS_AT_ONCE, async ([i, entry]) => {
      const { path } = files[i]!;
      const move = (directory: string) => this.#move(join(directory, basename(path)));
      const moved = await (this.#services.sandbox ? withPinned(dirname(path), 'directory', move) : move(dirname(path)));
      if (moved?.size !== entry.size) throw lateWrite(entry.name);
      entry.version = moved.version!;
    });
    return entries;
  }

  assertEmpty(): void {
    for (const name of this.#calls > 0 ? filesBelow(taskPath(this.#services, 'out', this.#id)) : [])
      throw lateWrite(name.replace(/^\d+\//, ''));
  }

  async #move(path: string): Promise<FileStat | undefined> {
    const { job, task } = this.#assignment;
    const descriptor = openSync(path, UNTRUSTED_READ);
    try {
      const stats = fstatSync(descriptor);
      if (!stats.isFile() || stats.uid !== (this.#services.sandbox?.uid ?? stats.uid)) return undefined;
      const to = `${attachmentsIn(savedDirectory(job.runId, task), 'files')}/${this.#id}-${this.#files++}`;
      const file = await (await this.#services.pangu()).open(to, 'wx', { parents: true });
      const [hash, block] = [createHash('sha256'), Buffer.allocUnsafe(Math.min(BLOCK_BYTES, stats.size + 1))];
      for (let length = readSync(descriptor, block); length > 0; length = readSync(descriptor, block)) {
        hash.update(block.subarray(0, length));
        await file.write(block.subarray(0, length));
      }
      const stored = await file.close({ digest: `${hash.digest('base64url').slice(0, HASH_LENGTH)}${TREE_VERSION_END}` });
      unlinkSync(path);
      return fstatSync(descriptor).mtimeMs === stats.mtimeMs ? stored : undefined;
    } finally {
      closeSync(descriptor);
    }
  }
}

/** Writes the attempt's output file. Its counts are those of the files that it lists. */
export async function writeManifest(file: PanguFile, entries: readonly TreeEntry[]): Promise<OutputCounts> {
  assertValidTree(entries);
  const output = new FilesOutput(file);
  output.raw(Buffer.from(JSON.stringify(entries.toSorted((a, b) => comparePaths(a.name, b.name)))), entries.length);
  await output.close();
  return { recordsOut: entries.length, bytesOut: bytesOfFiles(entries) };
}

function assertValidTree(entries: readonly TreeEntry[]): void {
  const problem = filesProblem(entries);
  if (problem) throw new FuxiError('InvalidJob', `the output ${problem}`);
}

const lateWrite = (name: string): FuxiError =>
  new FuxiError(
    'InvalidJob',
    `${name} of the output was written after its call had returned; close each file, and wait for threads and processes`,
  );

export function* filesBelow(directory: string, prefix = ''): Generator<string> {
  for (const entry of readdirSync(join(directory, prefix), { withFileTypes: true })) {
    const name = `${prefix}${entry.name}`;
    if (name.includes('\ufffd') && !existsSync(join(directory, name)))
      throw new FuxiError('InvalidJob', `the name of ${name} in the output is not UTF-8`);
    if (entry.isDirectory()) yield* filesBelow(directory, `${name}/`);
    else if (entry.isFile()) yield name;
    else
      throw new FuxiError(
        'InvalidJob',
        `${name} in the output is ${entry.isSymbolicLink() ? 'a link, and links are not followed' : 'not a regular file'}; write a copy`,
      );
  }
}
