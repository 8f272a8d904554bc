import { readdirSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { classifyEntries } from '../cluster/layout.ts';

/** Finds a cluster's directory as git finds `.git`: the nearest directory `name`, in `from` or above, that holds a cluster. Falls back to `name`. */
export function findCluster(name: string, from: string = process.cwd()): string {
  for (let directory = resolve(from); ; directory = dirname(directory)) {
    const found = join(directory, name);
    if (holdsCluster(found)) return directory === resolve(from) ? name : found;
    if (directory === dirname(directory)) return name;
  }
}

function holdsCluster(directory: string): boolean {
  try {
    const names = readdirSync(directory);
    // Accept only our own directories: in /tmp, another user could plant a cluster to receive our files.
    return (names.includes('cluster.json') || classifyEntries(names).hasCluster) && statSync(directory).uid === process.getuid?.();
  } catch {
    return false;
  }
}
