import { isUnder } from './path.ts';

/**
 * ZooKeeper clients find fixed content at this path, which is not stored in the tree (zookeeper/system-nodes.ts). So no client can create nodes
 * there.
 */
export const SYSTEM_NAME = 'zookeeper';
export const SYSTEM_PATH = `/${SYSTEM_NAME}`;

export function isSystemPath(path: string): boolean {
  return isUnder(path, SYSTEM_PATH, true);
}
