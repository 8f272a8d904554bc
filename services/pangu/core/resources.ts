import { escapePath, escapeSegment } from '../../base/escape-segment.ts';
import { ResourceNameCache } from '../../base/resource-name-cache.ts';
import { checkName, childPath, formatPath, parsePath } from './path.ts';

/**
 * Converts a path to its resource name for permission checks, `pangu://<cluster>/<path>`, with reserved characters escaped. It uses the operations'
 * parser, so the checked path is the one that is used. Write permission on a path also allows creating its parents and moving it.
 */
export function pathResource(path: string, cluster: string): string {
  // Most paths are canonical already. Parsing and formatting one would cost half as much as a whole RPC call.
  return plainPathCache.of(path, cluster) ?? `pangu://${cluster}${escapePath(formatPath(parsePath(path, cluster).names))}`;
}

const plainPathCache = new ResourceNameCache((path, cluster) => `pangu://${cluster}${path}`);

interface Publication {
  directory: string;
  /** The files by name, or just their directory if there are many. */
  files: readonly { from: string; name: string }[] | { directory: string };
}

/** The resources that a `publish` needs permission for: each target directory with its files, and the source of each file. */
export function publicationResources(publications: readonly Publication[], cluster: string): string[] {
  // An empty publication changes nothing and names no path, so check the permission for the root.
  if (publications.length === 0) return [`pangu://${cluster}/`];
  return publications.flatMap(({ directory, files }) => {
    const into = escapePath(formatPath(parsePath(directory, cluster).names));
    const sources =
      'directory' in files ? [pathResource(files.directory, cluster)] : files.flatMap((file) => fileResources(file, into, cluster));
    return [`pangu://${cluster}${into}`, ...sources];
  });
}

function fileResources({ from, name }: { from: string; name: string }, into: string, cluster: string): string[] {
  checkName(name, into);
  return [pathResource(from, cluster), `pangu://${cluster}${childPath(into, escapeSegment(name))}`];
}
