/**
 * Puts the inputs with `at` into the working directory. They are copies, so that a program can change them as in its checkout. No program may have run
 * there yet, since the runner may be root.
 */

import { chmodSync, constants, existsSync, lchownSync, lstatSync, mkdirSync, readdirSync, rmSync, utimesSync } from 'node:fs';
import { copyFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { assertScratchSpace } from '../../base/measure-disk.ts';
import { FuxiError } from '../contract.ts';
import { type FixedInput, type FixedPaths, pathsOf } from '../files-contract.ts';
import type { RunnerServices } from '../runner/runner-services.ts';
import { taskPath } from './local-files.ts';

type Workspace = Pick<RunnerServices, 'workDirectory' | 'sandbox'>;

/** Also creates the directories of the output, which Git does not send while they are empty. Errors: InvalidJob. */
export async function prepareFixedPaths({ inputs = {}, output = [] }: FixedPaths, workspace: Workspace): Promise<void> {
  // For Make, each input is newer than the project's files, and none is newer than another.
  const now = new Date();
  for (const [port, input] of Object.entries(inputs)) {
    const directory = taskPath(workspace, 'inputs', port);
    for (const path of pathsOf(input.at)) {
      const [from, to] = [join(directory, nameInInput(input, path, directory)), join(workspace.workDirectory, path)];
      if (!existsSync(from)) throw new FuxiError('InvalidJob', `the input "${port}" has no ${path}, which its "at" lists`);
      makeDirectories(dirname(path), workspace);
      if (lstatSync(from).isFile() && lstatSync(to, { throwIfNoEntry: false })?.isDirectory())
        throw new FuxiError(
          'InvalidJob',
          `the input "${port}" is one file, but ${path} is a directory; set "at" to ${path}/${basename(from)}`,
        );
      rmSync(to, { recursive: true, force: true });
      await copy(from, to, now, workspace);
    }
  }
  for (const path of [output].flat()) makeDirectories(path.endsWith('/') ? path.slice(0, -1) : dirname(path), workspace);
}

/** The part of an input that goes to `path`. Empty for all of it. */
function nameInInput({ at, sourceName }: FixedInput, path: string, directory: string): string {
  if (typeof at !== 'string') return path;
  const [first, second] = readdirSync(directory, { withFileTypes: true });
  const isOneFile = first?.isFile() && !second && !at.endsWith('/') && [sourceName, basename(at)].includes(first.name);
  return isOneFile ? first!.name : '';
}

function makeDirectories(path: string, workspace: Workspace): void {
  if (path === '.') return;
  makeDirectories(dirname(path), workspace);
  const absolute = join(workspace.workDirectory, path);
  const found = lstatSync(absolute, { throwIfNoEntry: false });
  if (found?.isDirectory()) return;
  if (found)
    throw new FuxiError('InvalidJob', `"at" needs ${path} to be a directory, but it is a ${found.isSymbolicLink() ? 'link' : 'file'}`);
  mkdirSync(absolute);
  giveToUser(absolute, workspace);
}

async function copy(from: string, to: string, time: Date, workspace: Workspace): Promise<void> {
  const stats = lstatSync(from);
  if (stats.isDirectory()) {
    mkdirSync(to);
    for (const name of readdirSync(from)) await copy(join(from, name), join(to, name), time, workspace);
  } else {
    assertScratchSpace(dirname(to), stats.size);
    await copyFile(from, to, constants.COPYFILE_FICLONE);
    chmodSync(to, 0o644);
  }
  utimesSync(to, time, time);
  giveToUser(to, workspace);
}

function giveToUser(path: string, { sandbox }: Workspace): void {
  if (sandbox) lchownSync(path, sandbox.uid, sandbox.uid);
}
