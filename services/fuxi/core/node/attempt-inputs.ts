/** Determines the paths that an attempt's capability token must allow it to read. */

import { storedPathsOf } from '../../../base/deletion-vectors.ts';
import type { SplitsFile } from '../../../datasets/contract.ts';
import { storedPathOf } from '../../../datasets/files-contract.ts';

/** The files that an instance reads, in whole or in part. The token of its attempts grants access to these. */
export function inputFilesOf(splits: SplitsFile, instance: number): string[] {
  const indexes = new Set((splits.instances[instance] ?? []).map(([file]) => file));
  return [...indexes].flatMap((index) => storedPathsOf(storedPathOf(splits.files[index]!, splits.versions?.[index])));
}

/** The files that describe the original types of a table. They may belong to other instances. */
export function originalFilesOf({ files, versions, table }: SplitsFile): string[] {
  return (table?.originals?.files ?? []).map(({ path }) => storedPathOf(path, versions?.[files.indexOf(path)]));
}

/** The directories that hold the files of these SQL tables. Each table has one. */
export const tableDirectoriesOf = (tables: readonly { files?: readonly { path: string }[] }[]): string[] =>
  tables.flatMap(({ files }) => (files?.[0] ? parentOf(files[0].path) : []));

/** Returns at most `max` paths that cover all the given ones, by replacing the deepest paths with their parent directories as often as needed. */
export function coveringPaths(paths: readonly string[], max: number): string[] {
  let covering = new Set(paths);
  while (covering.size > max) {
    const depth = Math.max(...[...covering].map(depthOf));
    covering = new Set([...covering].map((path) => (depthOf(path) === depth ? parentOf(path) : path)));
  }
  // A path below another one of the list is already covered.
  return [...covering].filter((path) => !ancestorsOf(path).some((ancestor) => covering.has(ancestor)));
}

const depthOf = (path: string): number => (path === '/' ? 0 : path.split('/').length - 1);
const parentOf = (path: string): string => path.slice(0, path.lastIndexOf('/')) || '/';

function ancestorsOf(path: string): string[] {
  const ancestors = [];
  for (let above = path; above !== '/'; ) ancestors.push((above = parentOf(above)));
  return ancestors;
}
