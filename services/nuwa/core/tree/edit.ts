import type { NuwaEvent } from '../../contract.ts';
import { copyString, NO_BYTES, packBytes } from './bytes.ts';
import { Directory } from './directory.ts';
import type { TreeEvent } from './event-ring.ts';
import { type RareProps, TreeNode } from './node.ts';
import { childPath, parentPath } from './path.ts';
import { isReapable } from './reap-index.ts';
import type { Session, TreeState } from './state.ts';

/**
 * The primitive changes of Nuwa's tree. The operations (create.ts, change.ts) check first, and then change the tree only through these functions. So
 * only this file maintains revisions, events, child counters, sessions' ephemeral nodes and the index for automatic deletion (`reapable`). If `undo`
 * is set, each change adds a function that reverts it. A transaction that fails halfway runs them in reverse order (transaction.ts). A single
 * operation is refused before its first change, so it needs no undo.
 */
export interface TreeEdit {
  readonly state: TreeState;
  readonly nowMs: number;
  readonly events: TreeEvent[];
  readonly undo?: (() => void)[];
}

export interface NewNode {
  creator: string;
  value?: Uint8Array;
  noValue?: boolean | undefined;
  rare?: RareProps | undefined;
}

/** Creates a node that does not exist yet, below an existing parent. */
export function insertNode(edit: TreeEdit, parent: TreeNode, path: string, name: string, props: NewNode): TreeNode {
  const { state, nowMs } = edit;
  const { creator, value = NO_BYTES, noValue = false, rare } = props;
  const directory = directoryOf(parent);
  const { childVersion, childRevision } = directory;
  const node = new TreeNode({ packed: noValue ? null : packBytes(value), revision: ++state.revision, nowMs, creator, rare });
  attach(state, parent, path, name, node);
  directory.childVersion++;
  directory.childRevision = node.createRevision;
  edit.events.push(eventOf(node, { kind: 'created', path, revision: state.revision, value }));
  edit.undo?.push(() => {
    detach(state, parent, path, name, node);
    Object.assign(directory, { childVersion, childRevision });
  });
  return node;
}

/** Deletes a node and everything below it, children before parents. Each deletion gets its own revision. */
export function removeNode(edit: TreeEdit, parent: TreeNode, path: string, name: string): void {
  const { state } = edit;
  const directory = directoryOf(parent);
  const { childVersion, childRevision } = directory;
  const node = directory.get(name)!;
  removeBelow(edit, path, node);
  detach(state, parent, path, name, node);
  edit.events.push(eventOf(node, { kind: 'deleted', path, revision: ++state.revision }));
  directory.childVersion++;
  directory.childRevision = state.revision;
  edit.undo?.push(() => {
    attach(state, parent, path, name, node);
    Object.assign(directory, { childVersion, childRevision });
  });
}

/** Deletes the descendants of a node. They stay linked to each other, but become unreachable when the caller detaches that node. */
function removeBelow(edit: TreeEdit, ancestorPath: string, { children }: TreeNode): void {
  if (!children) return;
  const { state } = edit;
  for (const name of children.names()) {
    const path = childPath(ancestorPath, name);
    const node = children.get(name)!;
    removeBelow(edit, path, node);
    removeFromIndexes(state, path, node);
    edit.events.push(eventOf(node, { kind: 'deleted', path, revision: ++state.revision }));
    edit.undo?.push(() => addToIndexes(state, path, node));
  }
}

export function setValue(edit: TreeEdit, node: TreeNode, path: string, value: Uint8Array, noValue = false): void {
  const { state } = edit;
  if (edit.undo) {
    const { packed, version, modifyRevision, modifiedAtMs } = node;
    edit.undo.push(() => {
      Object.assign(node, { packed, version, modifyRevision, modifiedAtMs });
      scheduleIfReapable(state, path, node);
    });
  }
  node.packed = noValue ? null : packBytes(value);
  node.version++;
  node.modifyRevision = ++state.revision;
  node.modifiedAtMs = edit.nowMs;
  edit.events.push(eventOf(node, { kind: 'changed', path, revision: state.revision, value }));
}

function eventOf({ rare }: TreeNode, event: NuwaEvent): TreeEvent {
  return rare?.acl === undefined ? event : { ...event, acl: rare.acl };
}

/** Replaces a node's rarely used properties, such as its ACL. Changes no revision and creates no event. */
export function setRareProps(edit: TreeEdit, node: TreeNode, rare: RareProps | undefined): void {
  const before = node.rare;
  node.rare = rare;
  edit.undo?.push(() => {
    node.rare = before;
  });
}

export function setNextSequence(edit: TreeEdit, parent: TreeNode, nextSequence: number): void {
  const directory = directoryOf(parent);
  const before = directory.nextSequence;
  directory.nextSequence = nextSequence;
  edit.undo?.push(() => {
    directory.nextSequence = before;
  });
}

/** Links a node to its parent and updates everything that depends on it. Also used to build a tree from the rows of a snapshot. */
export function attach(state: TreeState, parent: TreeNode, path: string, name: string, node: TreeNode): void {
  if (parent.childCount === 0 && isReapable(parent)) state.reapable.drop(parentPath(path));
  directoryOf(parent).add(copyString(name), node);
  addToIndexes(state, path, node);
}

function detach(state: TreeState, parent: TreeNode, path: string, name: string, node: TreeNode): void {
  directoryOf(parent).remove(name);
  removeFromIndexes(state, path, node);
  if (parent.childCount === 0) scheduleIfReapable(state, parentPath(path), parent);
}

function addToIndexes(state: TreeState, path: string, node: TreeNode): void {
  state.nodes++;
  if (node.rare === undefined) return;
  const pathCopy = copyString(path);
  ownerOf(state, node)?.ephemerals.add(pathCopy);
  scheduleIfReapable(state, pathCopy, node);
}

function removeFromIndexes(state: TreeState, path: string, node: TreeNode): void {
  state.nodes--;
  if (node.rare === undefined) return;
  ownerOf(state, node)?.ephemerals.delete(path);
  state.reapable.drop(path);
}

function scheduleIfReapable(state: TreeState, path: string, node: TreeNode): void {
  if (isReapable(node) && node.childCount === 0) state.reapable.schedule(path, node);
}

function ownerOf(state: TreeState, { ephemeralOwner }: TreeNode): Session | undefined {
  return ephemeralOwner === undefined ? undefined : state.sessions.get(ephemeralOwner);
}

function directoryOf(parent: TreeNode): Directory {
  return (parent.directory ??= new Directory(parent.createRevision));
}
