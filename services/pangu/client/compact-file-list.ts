import { gzipSync } from 'node:zlib';
import { PanguError } from '../contract.ts';
import type { ManyFiles, VersionedFiles } from '../master-contract.ts';

interface Source {
  from: string;
  name: string;
}

/** Longer lists use the compact form. The plain list exceeds the request size limit at about 80,000 files. */
const LONG_LIST_MAX = 20_000;
/** Extra timeout per published file: many times what publishing one takes on an idle host. */
export const PUBLISH_MS_PER_FILE = 2;
/** Extra timeout for the participants of a publication. Long enough for 100,000 objects. */
export const PARTICIPANTS_MS_MAX = 300_000;

/** Encodes the files for a `publish` request. A long list names their directory only once, if they are all in the same one. */
export function compactFileList(files: Source[]): Source[] | ManyFiles {
  const directory = files[0]?.from.replace(/[^/]+$/, '');
  if (
    files.length <= LONG_LIST_MAX ||
    !directory ||
    !files.every(({ from }) => from.lastIndexOf('/') === directory.length - 1 && from.startsWith(directory))
  )
    return files;
  return { directory, names: files.map(({ from, name }) => [from.slice(directory.length), name]) };
}

/** Groups the files that have a version by their directory. */
export function groupVersioned(files: readonly (Source & { version?: string | undefined })[]): VersionedFiles[] {
  const groups = new Map<string, VersionedFiles>();
  for (const { from, name, version } of files) {
    if (version === undefined) continue;
    const directory = from.slice(0, from.lastIndexOf('/') + 1);
    const group = groups.get(directory) ?? { directory, names: [] };
    groups.set(directory, group);
    group.names.push([from.slice(directory.length), name, version]);
  }
  return [...groups.values()];
}

/** The other 24 MiB of a call are for the participants. */
const TREES_BYTES_MAX = 40 << 20;

/** The files of trees go into the attachment, because a request has room for only about 80,000. Errors: E2BIG. */
export function packTrees(trees: readonly VersionedFiles[][]): string {
  const packed = gzipSync(JSON.stringify(trees), { level: 1 }).toString('base64');
  if (packed.length > TREES_BYTES_MAX)
    throw new PanguError('E2BIG', 'these are too many names, or too long ones, for one transaction; divide the files among several jobs');
  return packed;
}
