/** The `cluster.json` that users get has the URL of the cluster's Postgres without its password. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ClusterInfo } from '../directory/cluster-file.ts';

/** `URL` is not used, because it rejects several hosts. */
export const withoutPassword = (url: string): string =>
  url
    .replace(/^(\w+:\/\/[^:/?]*):[^/?]*@/, '$1@')
    .replace(/(?<=[?&])(ssl)?password=[^&]*&?/g, '')
    .replace(/[?&]$/, '');

/** The URL of a local cluster's own Postgres, for those who can read its keys. */
export async function ownDatabaseUrl(
  dir: string,
  { postgres: { url }, secure }: Pick<ClusterInfo, 'postgres' | 'secure'>,
): Promise<string> {
  if (!secure) return url;
  const password = (await readFile(join(dir, 'keys', 'postgres-password'), 'utf8')).trim();
  return Object.assign(new URL(url), { password }).href;
}
