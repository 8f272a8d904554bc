import { type OutsideObjects, OutsideObjectsError } from '../../connections/objects-contract.ts';
import type { CallOptions, ServiceClient } from '../../kuafu/contract.ts';
import type { ossFilesService } from '../../oss/files-contract.ts';
import { globMatcher } from '../../pangu/client.ts';
import { isLakeMetadata, splitAtName } from '../core/lake-formats.ts';
import { parseObjectPath, splitAtKey } from '../core/object-path.ts';
import { parseOutsidePath } from '../core/outside-path.ts';
import { refuseLakeTables } from './refuse-lake-tables.ts';

const WILDCARD = /[*?[{\\]/;
/** Matches the empty objects that tools create as directory markers: `logs/`, or Hadoop's `logs_$folder$`. */
const DIRECTORY = /(?:\/|_\$folder\$)$/;

const OUTSIDE_PAGE_MS = 15_000;
/** A bucket outside can be of any size, so these bound the time and the memory of a listing. A page has up to 1,000 objects. */
const OUTSIDE_PAGES_MAX = 1_000;
const OUTSIDE_CHARACTERS_MAX = 150_000_000;

export interface FoundObject {
  path: string;
  size: number;
  version: string;
}

interface FindOptions {
  /** The objects are read as rows, so those of a Delta, Hudi or Iceberg table are refused with InvalidJob. @default false */
  asRows?: boolean;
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
 */
export function findObjects(
  files: Pick<ServiceClient<typeof ossFilesService>, 'list'>,
  pattern: string,
  { asRows = false }: FindOptions = {},
): Promise<FoundObject[]> {
  const { bucket } = parseObjectPath(pattern);
  return findListed(pattern, asRows, (page) => files.list({ bucket, ...page }));
}

/** Like `findObjects`, in the bucket of a connection. `options` apply to each page. Errors: BucketRefused, BucketUnreachable, EINVAL. */
export async function findOutsideObjects(
  objects: Pick<OutsideObjects, 'list'>,
  pattern: string,
  { asRows = false, ...options }: FindOptions & CallOptions = {},
): Promise<FoundObject[]> {
  const { group, connection } = parseOutsidePath(pattern);
  let [pages, characters] = [1, 0];
  const found = await findListed(pattern, asRows, async (page) => {
    if (page.after !== undefined && (++pages > OUTSIDE_PAGES_MAX || characters > OUTSIDE_CHARACTERS_MAX))
      throw new OutsideObjectsError(
        'BucketRefused',
        `too many keys begin with "${page.prefix}"; put more of the path before its first wildcard`,
      );
    const listed = await objects.list({ group, connection, ...page }, { timeoutMs: OUTSIDE_PAGE_MS, ...options });
    for (const { key, version } of listed.objects) characters += key.length + version.length;
    return listed;
  });
  // Not every service lists in order.
  return found.sort((a, b) => (a.path < b.path ? -1 : 1));
}

type ListPage = (page: { prefix: string; after: string | undefined }) => ReturnType<OutsideObjects['list']>;

async function findListed(pattern: string, asRows: boolean, list: ListPage): Promise<FoundObject[]> {
  const { root, key } = splitAtKey(pattern);
  const wildcardAt = key.search(WILDCARD);
  const prefix = wildcardAt >= 0 ? key.slice(0, wildcardAt) : key;
  const matches = keyMatcher(key);
  const metadata = new Set<string>();
  const found: FoundObject[] = [];
  let after: string | undefined;
  do {
    const { objects, next } = await list({ prefix, after });
    for (const { key: each, size, version } of objects) {
      if (asRows && isLakeMetadata(root + each)) metadata.add(splitAtName(root + each)[0]);
      if (!matches(each) || (size === 0 && DIRECTORY.test(each))) continue;
      found.push({ path: root + each, size, version });
    }
    after = next;
  } while (after !== undefined);
  const exactMatch = found.find(({ path }) => path === root + key);
  if (exactMatch && wildcardAt < 0) return [exactMatch];
  if (asRows)
    await refuseLakeTables(pattern, found, {
      mayHaveMetadata: (directory) => metadata.has(directory) || !directory.startsWith(root + prefix),
      list: async (directory) =>
        (await list({ prefix: directory.slice(root.length), after: undefined })).objects.map(({ key }) => root + key),
    });
  return found;
}
