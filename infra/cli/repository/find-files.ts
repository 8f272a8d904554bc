/** Finds the files of documents on this computer. */

import { lstatSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '../../../services/base/errors.ts';
import { mapInParallel } from '../../../services/base/in-parallel.ts';
import { globMatcher } from '../../../services/pangu/core/glob-match.ts';
import { UsageError } from '../../terminal/action.ts';
import { readDocument } from '../shared/read-document.ts';

const DOCUMENT = /\.(ya?ml|json)$/i;

export const isDirectory = (path: string): boolean => tryOr(() => statSync(path).isDirectory(), false);

/** Hidden files are left out, such as the copies that editors keep. */
const namesIn = (directory: string): string[] =>
  isDirectory(directory)
    ? readdirSync(directory)
        .filter((name) => !name.startsWith('.') && name !== 'node_modules')
        .sort()
    : [];

/** The paths that match a pattern with `*`, `?`, `{a,b}` or `**`. @param onSearch called with each path below which the pattern continues */
export function matchFiles(root: string, pattern: string, onSearch?: (path: string) => void): string[] {
  const walk = (path: string, [segment, ...rest]: string[]): string[] => {
    if (segment === undefined) return tryOr(() => lstatSync(path).isDirectory(), true) ? [] : [path];
    onSearch?.(path);
    if (segment === '**')
      return [
        ...walk(path, rest.length > 0 ? rest : ['*']),
        ...namesIn(path).flatMap((name) => walk(join(path, name), [segment, ...rest])),
      ];
    return (/[*?[{]/.test(segment) ? namesIn(path).filter(globMatcher(segment)) : [segment]).flatMap((name) =>
      walk(join(path, name), rest),
    );
  };
  return walk(root, pattern.split('/'));
}

/** The directories in which a pattern looks for files. */
export function searchedDirectories(root: string, pattern: string): string[] {
  const searched = new Set<string>();
  matchFiles(root, pattern, (path) => searched.add(path));
  return [...searched].filter(isDirectory);
}

/** The YAML and JSON files of a directory, without those of other tools: a job's document has one of these fields. A broken file counts. */
export async function documentsIn(directory: string): Promise<string[]> {
  const found: string[] = [];
  for (const file of matchFiles(directory, '*').filter((each) => DOCUMENT.test(each))) {
    const read = await readDocument(file).catch(() => undefined);
    if (!read || ['tasks', 'models', 'pipeline', 'schedule'].some((field) => field in Object(read.document))) found.push(file);
  }
  return found;
}

/** Replaces each directory by its documents. Errors: UsageError. */
export async function expandDirectories(paths: readonly string[]): Promise<string[]> {
  const found = await mapInParallel(paths, 1, async (path) => (isDirectory(path) ? documentsIn(path) : [path]));
  const empty = found.findIndex((files) => files.length === 0);
  if (empty >= 0) throw new UsageError(`${paths[empty]} has no job document in a .yaml or .json file`);
  return found.flat();
}
