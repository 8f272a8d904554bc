/** The rules for a list of files that become a directory, on a node or in Pangu. */

import { formatBytes } from '../../../base/units.ts';
import { FILES_MAX, LOCAL_BYTES_MAX, LOCAL_FILES_MAX } from '../../files-contract.ts';
import { withoutCluster } from './holds-input.ts';
/** A file's name is its path below the pattern's last directory without wildcards. */
export function nameBelow(pattern: string, path: string): string {
  const [root, plain] = [withoutCluster(pattern).replace(/\/+$/, ''), withoutCluster(path)];
  if (plain === root) return plain.slice(plain.lastIndexOf('/') + 1);
  if (plain.startsWith(`${root}/`)) return plain.slice(root.length + 1);
  const segments = root.split('/');
  const wild = segments.findIndex((segment) => /[*?[{]/.test(segment.replace(/\\./g, '')));
  return plain
    .split('/')
    .slice(wild < 0 ? segments.length - 1 : wild)
    .join('/');
}

/** Completes a sentence such as "the output of train …". @param isLocal all files are on a node's disk at once */
export function filesProblem(files: readonly { name: string; size: number }[], isLocal = false): string | undefined {
  const filesMax = isLocal ? LOCAL_FILES_MAX : FILES_MAX;
  if (files.length > filesMax) return `has ${files.length} files; at most ${filesMax} are allowed`;
  const bytes = files.reduce((most, { size }) => (isLocal ? most + size : Math.max(most, size)), 0);
  if (bytes > LOCAL_BYTES_MAX)
    return `has ${isLocal ? '' : 'a file of '}${formatBytes(bytes)}; at most ${formatBytes(LOCAL_BYTES_MAX)} are allowed`;
  const names = new Set<string>();
  for (const { name } of files) {
    if (/(^|\/)\.{0,2}(\/|$)|\0/.test(name)) return `has the name ${JSON.stringify(name)}, which no file can have`;
    if (names.has(name)) return `has the name ${JSON.stringify(name)} twice; each instance and each batch must write other names`;
    names.add(name);
  }
  for (const name of names)
    for (const { index } of name.matchAll(/\//g))
      if (names.has(name.slice(0, index))) return `has ${JSON.stringify(name.slice(0, index))} as a file and as a directory`;
  return undefined;
}
