import type { ServiceClient } from '../../kuafu/contract.ts';
import type { ossFilesService } from '../../oss/files-contract.ts';
import { globMatcher } from '../../pangu/client.ts';
import { objectPath, parseObjectPath } from '../core/object-path.ts';

const WILDCARD = /[*?[{\\]/;
/** Matches the empty objects that tools create as directory markers: `logs/`, or Hadoop's `logs_$folder$`. */
const DIRECTORY = /(?:\/|_\$folder\$)$/;

export interface FoundObject {
  path: string;
  size: number;
  version: string;
}

/** A `**` segment also matches zero directories, as in file globs. */
const ANY_DIRECTORIES = /(?<=^|\/)\*\*\//g;

export function keyMatcher(pattern: string): (key: string) => boolean {
  if (WILDCARD.test(pattern)) return globMatcher(pattern.replace(ANY_DIRECTORIES, '{,**/}'));
  const below = pattern === '' || pattern.endsWith('/') ? pattern : `${pattern}/`;
  return (key) => key === pattern || key.startsWith(below);
}

/**
 * Finds the objects for an input pattern: the object with exactly this key, or else all objects below it. Keys are not paths, so `*` also matches
 * slashes. Errors: NoSuchBucket, EINVAL (bad pattern).
 * @param onPage called after each page of the listing
 */
export async function findObjects(
  files: Pick<ServiceClient<typeof ossFilesService>, 'list'>,
  pattern: string,
  onPage: () => void = () => {},
): Promise<FoundObject[]> {
  const { bucket, key } = parseObjectPath(pattern);
  const wildcardAt = key.search(WILDCARD);
  const matches = keyMatcher(key);
  const found: FoundObject[] = [];
  let after: string | undefined;
  do {
    const { objects, next } = await files.list({ bucket, prefix: wildcardAt >= 0 ? key.slice(0, wildcardAt) : key, after });
    for (const { key: each, size, version } of objects) {
      if (!matches(each) || (size === 0 && DIRECTORY.test(each))) continue;
      found.push({ path: objectPath(bucket, each), size, version });
    }
    onPage();
    after = next;
  } while (after !== undefined);
  const exactMatch = found.find(({ path }) => path === objectPath(bucket, key));
  return exactMatch && wildcardAt < 0 ? [exactMatch] : found;
}
