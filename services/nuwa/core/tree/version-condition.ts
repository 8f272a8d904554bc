import type { VersionCondition } from './command.ts';
import type { TreeNode } from './node.ts';

/** Checks a compare-and-set condition on a node of Nuwa's tree. Returns why the node does not match it, or undefined. */
export function versionMismatch(node: TreeNode, path: string, { version, createRevision }: VersionCondition): string | undefined {
  if (version !== undefined && node.version !== version) return `${path} has version ${node.version}, not ${version}`;
  if (createRevision !== undefined && node.createRevision !== createRevision)
    return `${path} was deleted and created again at revision ${node.createRevision}`;
  return undefined;
}
