/** Paths of OSS objects in jobs: `oss://<bucket>/<key>`. The key is not escaped. */
const SCHEME = 'oss://';

export const isOssPath = (path: string): boolean => path.startsWith(SCHEME);
export const objectPath = (bucket: string, key: string): string => `${SCHEME}${bucket}/${key}`;

export function parseObjectPath(path: string): { bucket: string; key: string } {
  const slash = path.indexOf('/', SCHEME.length);
  return slash < 0
    ? { bucket: path.slice(SCHEME.length), key: '' }
    : { bucket: path.slice(SCHEME.length, slash), key: path.slice(slash + 1) };
}
