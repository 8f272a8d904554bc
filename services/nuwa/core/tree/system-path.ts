import { isUnder } from './path.ts';

/** ZooKeeper clients see fixed content below `/zookeeper` that is not in the tree (zookeeper/system-nodes.ts), so nobody can create nodes there. */
export const SYSTEM_NAME = 'zookeeper';
export const SYSTEM_PATH = `/${SYSTEM_NAME}`;

export function isSystemPath(path: string): boolean {
  return isUnder(path, SYSTEM_PATH, true);
}
