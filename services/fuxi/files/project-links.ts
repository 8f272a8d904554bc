/** Restores the symbolic links of a project in a directory that has a copy in the place of each. No program may have run there yet. */
import { realpathSync, rmSync, statSync, symlinkSync, utimesSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { tryOr } from '../../base/errors.ts';
import { isWithin } from '../../base/is-within.ts';
import { type FixedPaths, pathsOf } from '../files-contract.ts';
import type { ProjectLink } from '../project-contract.ts';

const overlap = (a: string, b: string): boolean => isWithin(a, b) || isWithin(b, a);

/** A copy stays where the document puts something else, with its `files` or with `at`, since neither follows links. */
export function restoreLinks(
  directory: string,
  links: Iterable<ProjectLink>,
  inlinePaths: readonly string[],
  { inputs = {}, output = [] }: FixedPaths = {},
): void {
  const root = realpathSync(directory);
  const fixed = [output, ...Object.values(inputs).map(({ at }) => at)].flatMap(pathsOf);
  const taken = [...inlinePaths, ...fixed].map((path) => resolve(root, path));
  // Anyone can write a manifest. A link can't lead outside if neither of its ends is reached through another link.
  const isReal = (path: string): boolean => tryOr(() => realpathSync.native(path) === path, false);
  for (const link of links) {
    const [path, target] = [join(root, link.path), join(root, link.target)];
    if (!isReal(path) || !isReal(target) || [target, ...taken].some((each) => overlap(path, each))) continue;
    const parent = dirname(path);
    const { atime, mtime } = statSync(parent);
    rmSync(path, { recursive: true });
    symlinkSync(relative(parent, target), path);
    utimesSync(parent, atime, mtime);
  }
}
