import type { Done, Reap } from './command.ts';
import { removeNode, type TreeEdit } from './edit.ts';
import { lastName, parentPath } from './path.ts';
import { isReapable, reapableAtMs } from './reap-index.ts';
import { nodeAt, type TreeState } from './state.ts';

/**
 * Automatic deletion ("reaping") of Nuwa's TTL nodes and empty container nodes, as in ZooKeeper. The tree cannot notice that time passes, so the
 * leader regularly calls this function, and logs a command for each node that is due. Before the command is applied, the node may be set, get
 * children, or be created again. So the command contains the revisions that the leader saw, and all servers check again when they apply it.
 */
export function dueForReaping(state: TreeState, nowMs: number): Reap[] {
  return state.reapable.due(nowMs, { dueMax: REAPS_MAX, checksMax: CHECKS_MAX }).map((path) => {
    const { createRevision, modifyRevision } = state.reapable.get(path)!;
    return { kind: 'reap', path, createRevision, modifyRevision };
  });
}

/** Most nodes deleted per round. A million nodes that are due at once are deleted over many rounds, between other changes. */
export const REAPS_MAX = 1_000;
/** Most nodes examined per round, which takes some milliseconds. */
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
