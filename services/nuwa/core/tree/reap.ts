import type { Done, Reap } from './command.ts';
import { removeNode, type TreeEdit } from './edit.ts';
import { lastName, parentPath } from './path.ts';
import { isReapable, reapableAtMs } from './reap-index.ts';
import { nodeAt, type TreeState } from './state.ts';

/**
 * Automatic deletion ("reaping") of Nuwa's TTL nodes and empty container nodes, as in ZooKeeper. The tree cannot notice that time passes without
 * commands. So the leader regularly checks which nodes are due and adds a command to the log for each. Until that is applied, the node may have been
 * set, got children, or been created again. So the command contains what the leader saw, and all servers check again when they apply it.
 */
export function dueForReaping(state: TreeState, nowMs: number): Reap[] {
  return state.reapable.due(nowMs, { dueMax: REAPS_MAX, checksMax: CHECKS_MAX }).map((path) => {
    const { createRevision, modifyRevision } = state.reapable.get(path)!;
    return { kind: 'reap', path, createRevision, modifyRevision };
  });
}

/** Limit per check. A million nodes that are due at once are deleted over many checks, between other changes. */
export const REAPS_MAX = 1_000;
/** Checking this many nodes takes some milliseconds. */
const CHECKS_MAX = 20_000;

/** Deletes the node, unless it has changed or got children since the leader found it due. */
export function applyReap(edit: TreeEdit, { path, createRevision, modifyRevision }: Reap): Done {
  const { state } = edit;
  const node = nodeAt(state, path);
  const same = node !== undefined && node.createRevision === createRevision && (node.container || node.modifyRevision === modifyRevision);
  if (same && isReapable(node) && node.childCount === 0 && reapableAtMs(node) <= edit.nowMs)
    removeNode(edit, nodeAt(state, parentPath(path))!, path, lastName(path));
  return { kind: 'done', revision: state.revision };
}
