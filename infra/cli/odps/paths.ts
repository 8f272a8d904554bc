import { readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { PanguClient } from '../../../services/pangu/contract.ts';

export interface PathServices {
  cluster: string;
  pangu(): Promise<Pick<PanguClient, 'readdir'>>;
  buckets(): Promise<readonly string[]>;
}

const PATHS_MAX = 200;

/** Tab completion in the SQL shell: completes a local, `pangu://` or `oss://` path. Directories end with a slash. */
export async function completePaths(text: string, { cluster, pangu, buckets }: PathServices): Promise<string[]> {
  const directory = text.slice(0, text.lastIndexOf('/') + 1);
  const names: string[] = [];
  if (/^pangu:\/\/[^/]+\//.test(text)) {
    for await (const { path, type } of (await pangu()).readdir(directory)) {
      const name = path.slice(path.lastIndexOf('/') + 1);
      if (`${directory}${name}`.startsWith(text)) names.push(type === 'directory' ? `${name}/` : name);
      if (names.length === PATHS_MAX) break;
    }
    return names.map((name) => directory + name);
  }
  if (/^oss:\/\//.test(text)) return (await buckets()).map((name) => `oss://${name}/`).filter((path) => path.startsWith(text));
  const roots = [`pangu://${cluster}/`, 'oss://'].filter((root) => text !== '' && root.startsWith(text));
  const entries = await readdir(directory === '' ? '.' : join(dirname(`${directory}x`)), { withFileTypes: true });
  for (const entry of entries) if (!entry.name.startsWith('.')) names.push(entry.isDirectory() ? `${entry.name}/` : entry.name);
  const local = names.map((name) => directory + name).filter((path) => path.startsWith(text));
  return [...roots, ...local.sort()].slice(0, PATHS_MAX);
}
