import { existsSync, readdirSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { tryOr } from '../../services/base/errors.ts';
import { HOST_DIR_DEFAULT, isClusterMarker } from './layout.ts';

/** Finds a cluster's directory as git finds `.git`: the nearest directory `name`, in `from` or above, that holds a cluster. Falls back to `name`. */
export function findCluster(name: string, from: string = process.cwd()): string {
  for (let directory = resolve(from); ; directory = dirname(directory)) {
    const found = join(directory, name);
    if (holdsCluster(found)) return directory === resolve(from) ? name : found;
    if (directory === dirname(directory)) return name;
  }
}

export const LOGIN_FILE = 'login.json';

export const loginDirectory = (): string => join(process.env.XDG_CONFIG_HOME || join(tryOr(homedir, '/'), '.config'), 'feitian', 'login');

/** A local cluster, even a stopped one; else that of this host; else that of `feitian login`. */
export function findAnyCluster(name: string, from: string = process.cwd(), others = [HOST_DIR_DEFAULT, loginDirectory()]): string {
  const local = findCluster(name, from);
  return existsSync(resolve(from, local)) ? local : (others.find(holdsCluster) ?? local);
}

function holdsCluster(directory: string): boolean {
  try {
    const names = readdirSync(directory);
    // Accept only our own directories: in /tmp, another user could plant a cluster to receive our files.
    return (
      (names.includes('cluster.json') || names.includes('host.json') || names.some(isClusterMarker)) &&
      statSync(directory).uid === process.getuid?.()
    );
  } catch {
    return false;
  }
}
