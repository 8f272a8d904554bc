import { isUnder } from './path.ts';

/** ZooKeeper clients find fixed content here that is not stored in the tree (zookeeper/system-nodes.ts), so no client can create nodes here. */
export const SYSTEM_NAME = 'zookeeper';
export const SYSTEM_PATH = `/${SYSTEM_NAME}`;

export function isSystemPath(path: string): boolean {
  return isUnder(path, SYSTEM_PATH, true);
}
