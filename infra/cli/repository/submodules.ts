/**
 * Finds the submodules whose files are missing. An apply would remove the jobs that they have, and send projects without their files. A clone knows
 * its submodules. The files of a `git archive` have an empty directory for each, and usually `.gitmodules`.
 */

import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { tryOr } from '../../../services/base/errors.ts';
import { insidePath } from '../../../services/base/inside-path.ts';
import { ancestorsOf } from '../fuxi/project/find-project.ts';
import { askGit, repositoryOf, TrackedFiles } from '../fuxi/project/tracked-files.ts';
import { searchedDirectories } from './find-files.ts';
import type { LocatedProblem } from './locate.ts';

const LIST_FILE = '.gitmodules';

const NOT_CHECKED_OUT = 'this submodule is not checked out; run: git submodule update --init --recursive';
const NOT_IN_ARCHIVE = `${LIST_FILE} names this submodule, but its files are missing, as in a "git archive"; use a clone with its submodules, or add their files`;
const MAY_BE_SUBMODULE =
  'this directory is empty, as that of a submodule is in a "git archive", so jobs may be missing; add its files, or remove it if it is no submodule';

/** The submodules below a directory of a clone that are not checked out, also within other submodules. */
export function missingSubmodules(directory: string): string[] {
  if (repositoryOf(directory) === undefined) return [];
  // Unlike `git submodule status`, this also works if .gitmodules lacks an entry.
  const entries = askGit(directory, 'ls-files', '--stage', '-z').answer.split('\0');
  const submodules = entries.flatMap((entry) => /^160000 [^\t]+\t(.*)$/s.exec(entry)?.[1] ?? []).map((path) => join(directory, path));
  return submodules.flatMap((path) => (existsSync(join(path, '.git')) ? missingSubmodules(path) : [path]));
}

/** @param file a repository's `feitian.yaml`. @param patterns those of its jobs and pipelines */
export function submoduleProblems(file: string, patterns: readonly string[]): LocatedProblem[] {
  const directory = dirname(file);
  const problemsOf = (paths: readonly string[], message: string): LocatedProblem[] =>
    [...new Set(paths)].map((path) => ({ level: 'error', file: relative('', path), message }));
  const ofClone = missingSubmodules(directory);
  if (ofClone.length > 0) return problemsOf(ofClone, NOT_CHECKED_OUT);

  const top = [directory, ...ancestorsOf(directory)].find((each) => existsSync(join(each, LIST_FILE)));
  const listed = top === undefined ? [] : missingListed(top).filter((path) => insidePath(relative(directory, path)) !== undefined);
  // An archive may have been unpacked within another clone, or committed to one. In a clone, an entry without a directory is only outdated.
  const isTracked = new TrackedFiles(directory).has(join(realpathSync.native(directory), basename(file)));
  if (isTracked) return problemsOf(listed.filter(isEmptyDirectory), NOT_IN_ARCHIVE);

  // The archive of a subdirectory lacks .gitmodules, and so does one that leaves it out with `export-ignore`.
  const empty = patterns.flatMap((pattern) => searchedDirectories(directory, pattern)).filter(isEmptyDirectory);
  const unlisted = empty.filter((path) => !listed.includes(path));
  return [...problemsOf(listed, NOT_IN_ARCHIVE), ...problemsOf(unlisted, MAY_BE_SUBMODULE)];
}

const isEmptyDirectory = (path: string): boolean => tryOr(() => readdirSync(path).length === 0, false);

/** The submodules in a directory's `.gitmodules` that have no files. A copy may have dropped their empty directories. */
function missingListed(directory: string): string[] {
  const text = tryOr(() => readFileSync(join(directory, LIST_FILE), 'utf8'), '');
  return parsePaths(text)
    .map((path) => resolve(directory, path))
    .filter((path) => path.startsWith(join(directory, '/')))
    .flatMap((path) => (!existsSync(path) || isEmptyDirectory(path) ? [path] : missingListed(path)));
}

/** Reads the values of `path`, with the quotes, escapes and comments of Git's configuration files. Git itself may not be installed. */
function parsePaths(text: string): string[] {
  const values = text.matchAll(/^\s*(?:\[.*\]\s*)?path\s*=((?:"(?:[^"\\\n]|\\.)*"|\\.|[^"\\#;\n])*)/gim);
  return [...values].map(([, value = '']) => value.trim().replaceAll(/"|\\(.)/g, '$1'));
}
