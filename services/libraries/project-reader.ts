/** Reads the files of a project directory from the local disk, for planning its installs. */
import { readdirSync, readFileSync, realpathSync, type Stats, statSync } from 'node:fs';
import { join, sep } from 'node:path';
import { decodeText } from '../base/decode-text.ts';
import { messageOf, tryOr } from '../base/errors.ts';
import { LibraryError } from './contract.ts';
import type { ProjectReader } from './core/project.ts';

/** Hidden files, such as `.env` and `.git`, and the results of earlier installs and builds. */
const IGNORED_NAMES = /^(?:\..*|node_modules|__pycache__|venv|.*\.egg-info)$/;

/** With `isConfined`, a symbolic link that leaves the directory counts as missing, because Tubo can read files that the job must not. */
export function openProject(
  directory: string,
  { isConfined, ignoredNames = IGNORED_NAMES }: { isConfined: boolean; ignoredNames?: RegExp },
): ProjectReader {
  const root = realpathSync(directory);
  const statOf = (path: string): Stats | undefined => {
    const real = realpathSync(join(root, path));
    return !isConfined || `${real}${sep}`.startsWith(`${root}${sep}`) ? statSync(real) : undefined;
  };
  const kindOf: ProjectReader['kindOf'] = (path) => {
    const found = tryOr(() => statOf(path), undefined);
    return found?.isFile() ? 'file' : found?.isDirectory() ? 'directory' : undefined;
  };
  return {
    kindOf,
    read(path) {
      try {
        return decodeText(readFileSync(join(root, path)));
      } catch (error) {
        throw new LibraryError('InstallFailed', `${path}: ${messageOf(error)}`, { cause: error });
      }
    },
    filesBelow(top) {
      const files: string[] = [];
      const visit = (directory: string, parents: readonly string[]): void => {
        const real = realpathSync.native(join(root, directory));
        if (parents.includes(real)) return; // a link to a parent
        for (const entry of readdirSync(real, { withFileTypes: true })) {
          if (ignoredNames.test(entry.name)) continue;
          const path = directory === '.' ? entry.name : `${directory}/${entry.name}`;
          const kind = entry.isFile() ? 'file' : entry.isDirectory() ? 'directory' : kindOf(path);
          if (kind === 'file') files.push(path);
          else if (kind) visit(path, [...parents, real]);
        }
      };
      visit(top, []);
      return files;
    },
  };
}
