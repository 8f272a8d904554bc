/** Paths of OSS objects in jobs: `oss://<bucket>/<key>`. The key is not escaped. */
import { isOutsidePath } from './outside-path.ts';

const SCHEME = 'oss://';

export const isOssPath = (path: string): boolean => path.startsWith(SCHEME);
/** In OSS, or in the bucket of a connection. */
export const isObjectPath = (path: string): boolean => isOssPath(path) || isOutsidePath(path);

export const objectPath = (bucket: string, key: string): string => `${SCHEME}${bucket}/${key}`;

export function parseObjectPath(path: string): { bucket: string; key: string } {
  const slash = path.indexOf('/', SCHEME.length);
  return slash < 0
    ? { bucket: path.slice(SCHEME.length), key: '' }
    : { bucket: path.slice(SCHEME.length, slash), key: path.slice(slash + 1) };
}

/** Splits the path of either kind of object. `root` names the bucket, and ends with a slash. */
export function splitAtKey(path: string): { root: string; key: string } {
  const [, bucket = '', key = ''] = /^(\w+:\/\/[^/]*)\/?(.*)$/s.exec(path) ?? [];
  return { root: `${bucket}/`, key };
}
