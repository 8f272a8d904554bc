import { type NodeStat, OPEN_ACL, PERMISSIONS } from '../contract.ts';
import type { Change } from '../core/tree/command.ts';
import { Directory } from '../core/tree/directory.ts';
import { rarePropsOf, statOf, TreeNode } from '../core/tree/node.ts';
import { nodeAt, type TreeState } from '../core/tree/state.ts';
import { isSystemPath, SYSTEM_NAME, SYSTEM_PATH } from '../core/tree/system-path.ts';
import { ERRORS } from './protocol.ts';

/**
 * Emulates `/zookeeper` with its children `config` and `quota`, which ZooKeeper clients expect. They are not stored in Nuwa's tree, and have the
 * contents of an idle ZooKeeper server. They cannot be changed: use `feitian nuwa members` to change the group; there are no quotas. A node's `rare`
 * holds the properties that few nodes have, such as an ACL.
 */
const ROOT = SYSTEM_PATH;
const NAME = SYSTEM_NAME;
const CHILDREN = ['config', 'quota'];

function newNode(): TreeNode {
  return new TreeNode({ packed: '', revision: 0, nowMs: 0, creator: '' });
}

const top = newNode();
const systemNodes = new Map([[ROOT, top]]);
top.directory = new Directory(0);
top.directory.childVersion = -CHILDREN.length;
for (const name of CHILDREN) {
  const node = newNode();
  top.directory.add(name, node);
  systemNodes.set(`${ROOT}/${name}`, node);
}
const CONFIG_ACL = OPEN_ACL.map((entry) => ({ ...entry, permissions: PERMISSIONS.read }));
systemNodes.get(`${ROOT}/config`)!.rare = rarePropsOf({ acl: CONFIG_ACL, aclVersion: -1 });

/** The node that a ZooKeeper client sees at a path. */
export function visibleNodeAt(state: TreeState, path: string): TreeNode | undefined {
  return isSystemPath(path) ? systemNodes.get(path) : nodeAt(state, path);
}

/** The names of the children, in arbitrary order. */
export function visibleNames(path: string, node: TreeNode): string[] {
  const names = [...(node.children?.keys() ?? [])];
  return path === '/' ? [...names.filter((name) => name !== NAME), NAME] : names;
}

export function visibleStat(path: string, node: TreeNode): NodeStat {
  const stat = statOf(node);
  return path === '/' && !node.directory?.has(NAME) ? { ...stat, childCount: stat.childCount + 1 } : stat;
}

/** The number of descendants that a ZooKeeper client sees. */
export function countVisibleBelow(path: string, node: TreeNode): number {
  if (path !== '/') return countBelow(node);
  const hidden = node.directory?.get(NAME);
  return countBelow(node) - (hidden ? 1 + countBelow(hidden) : 0) + systemNodes.size;
}

function countBelow(node: TreeNode): number {
  let count = 0;
  for (const child of node.children?.values() ?? []) count += 1 + countBelow(child);
  return count;
}

/** The error code for a change of these nodes; undefined if the change concerns the normal tree. */
export function systemNodeChangeError({
  kind,
  path,
  sequential,
}: Pick<Change, 'kind' | 'path'> & { sequential?: boolean | undefined }): number | undefined {
  if (!isSystemPath(path) || (sequential && path === ROOT)) return undefined;
  if (kind === 'create') return systemNodes.has(path) && !sequential ? ERRORS.nodeExists : ERRORS.noAuth;
  if (!systemNodes.has(path)) return ERRORS.noNode;
  return kind === 'delete' ? ERRORS.badArguments : ERRORS.noAuth;
}
