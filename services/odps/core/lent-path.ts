import { LENT_DIRECTORY } from '../../base/lent-directory.ts';

/** @param secret 16 random bytes in hexadecimal */
export const lentDirectory = (cluster: string, secret: string): string => `pangu://${cluster}${LENT_DIRECTORY}/${secret}`;

/** Wildcards may appear only in the file name, not in the secret. */
const SECRET_AND_NAME = /^[0-9a-f]{32}\/[^/]+$/;

/** Whether a path, as written in a query, names files of one upload. */
export function isClientUpload(cluster: string, path: string): boolean {
  const prefix = lentDirectory(cluster, '');
  return path.startsWith(prefix) && SECRET_AND_NAME.test(path.slice(prefix.length));
}
