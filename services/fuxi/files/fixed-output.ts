/** Finds the files of an output with `at` in the working directory, and tells which of them the program has not written. */

import { existsSync, lstatSync, realpathSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { isWithin } from '../../base/is-within.ts';
import { FuxiError } from '../contract.ts';
import { type At, type FixedPaths, pathsOf } from '../files-contract.ts';
import { filesBelow, type OutputFile } from './tree-output.ts';

/** These only make Git keep a directory. */
const PLACEHOLDERS = ['.gitkeep', '.gitignore', '.keep'];

export class FixedOutput {
  readonly #at: At;
  readonly #work: string;
  /** The inputs that lie inside the output, and are no part of it. */
  readonly #innerInputs: string[];
  readonly #versionsBefore: Map<string, string>;

  /** Call when the inputs are in place, before the program starts. Errors: InvalidJob. */
  constructor({ inputs = {}, output = [] }: FixedPaths, workDirectory: string) {
    this.#at = output;
    this.#work = realpathSync(workDirectory);
    this.#innerInputs = Object.values(inputs)
      .flatMap(({ at }) => pathsOf(at))
      .filter((input) => pathsOf(output).some((path) => input.startsWith(`${path}/`)));
    const files = pathsOf(output).flatMap((path) => this.#filesAt(path) ?? []);
    this.#versionsBefore = new Map(files.map(({ path }) => [path, versionOf(path)]));
  }

  /** Call when the program has ended. Errors: InvalidJob. */
  files(): OutputFile[] {
    return pathsOf(this.#at).flatMap((path) => {
      const files = this.#filesAt(path);
      if (!files) throw new FuxiError('InvalidJob', `the program has not written ${path}, which "at" of its output names`);
      return files.flatMap((file): OutputFile[] => {
        if (this.#versionsBefore.get(file.path) !== versionOf(file.path)) return [file];
        const isInput = this.#innerInputs.some((input) => isWithin(file.path, join(this.#work, input)));
        return isInput || PLACEHOLDERS.includes(basename(file.path)) ? [] : [{ ...file, isUnwritten: true }];
      });
    });
  }

  #filesAt(at: string): OutputFile[] | undefined {
    const top = join(this.#work, at);
    if (!existsSync(top)) return undefined;
    const stats = lstatSync(top);
    if (realpathSync(top) !== top || !(stats.isFile() || stats.isDirectory()))
      throw new FuxiError('InvalidJob', `the output ${at} must be a regular file or a directory, and links are not followed; write a copy`);
    const paths = stats.isFile() ? [top] : [...filesBelow(top)].map((name) => join(top, name));
    const root = typeof this.#at === 'string' ? top : this.#work;
    return paths.map((path) => ({ name: relative(root, path) || basename(path), path }));
  }
}

/** Without the time of the inode's last change, since `chmod` does not make a file new. */
function versionOf(path: string): string {
  const { ino, size, mtimeNs } = lstatSync(path, { bigint: true });
  return `${ino} ${size} ${mtimeNs}`;
}
