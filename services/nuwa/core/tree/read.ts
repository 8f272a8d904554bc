import type { NuwaNode } from '../../contract.ts';
import type { RareProps, TreeNode } from './node.ts';
import { childPath } from './path.ts';

/** Converts a node of the server's tree to the form that clients get. `rare` holds the properties that few nodes have. */
export function viewNode(path: string, node: TreeNode): NuwaNode {
  return {
    path,
    value: node.value,
    version: node.version,
    createRevision: node.createRevision,
    modifyRevision: node.modifyRevision,
    createdAtMs: node.createdAtMs,
    modifiedAtMs: node.modifiedAtMs,
    creator: node.creator,
    ...(node.rare && rareFields(node.rare)),
    childCount: node.childCount,
  };
}

function rareFields({ ephemeralOwner, container, ttlMs }: RareProps): Partial<NuwaNode> {
  return {
    ...(ephemeralOwner !== undefined && { ephemeralOwner }),
    ...(container && { container }),
    ...(ttlMs !== undefined && { ttlMs }),
  };
}

/** Approximate size of a node in a reply without its path and value. */
const FIELDS_BYTES = 250;

export interface ChildrenPage {
  children: NuwaNode[];
  /** The name to pass as `after` for the next page; absent on the last page. */
  next?: string;
}

/** Children sorted by name, starting after `after`: at most `limit`, and as many as fit into `bytesMax`, but at least one. */
export function viewChildren(
  path: string,
  node: TreeNode,
  after: string | undefined,
  bytesMax: number,
  limit = Number.POSITIVE_INFINITY,
): ChildrenPage {
  const children: NuwaNode[] = [];
  let bytes = 0;
  let last: string | undefined;
  for (const name of node.children?.names(after) ?? []) {
    const child = node.children!.get(name)!;
    const fullPath = childPath(path, name);
    bytes += FIELDS_BYTES + fullPath.length * 3 + child.valueBytes;
    if (last !== undefined && (bytes > bytesMax || children.length >= limit)) return { children, next: last };
    children.push(viewNode(fullPath, child));
    last = name;
  }
  return { children };
}
