import type { Acl } from '../../contract.ts';
import type { Reply } from './command.ts';
import { TreeNode } from './node.ts';
import { ReapIndex } from './reap-index.ts';

export type { TreeNode } from './node.ts';

/**
 * The replicated state: everything on which all servers must agree. Only `apply` (apply.ts) changes it, in place, because nobody needs the old
 * state and a copy per change would cost more than the change.
 *
 * Nothing may depend on the insertion order of a Map, because a server that restored a snapshot filled it in a different order than one that
 * applied the whole history. So sort before you iterate.
 *
 * Invariants:
 *   1. `index` is that of the last applied log entry; entries have consecutive indexes, with or without commands.
 *   2. `revision` grows by one with each change of a node, and no node has a higher one. It jumps when a restored group starts (member/tree.ts).
 *      A change of an ACL has no revision, so watchers do not see it.
 *   3. createRevision <= modifyRevision; two nodes never share either.
 *   4. an ephemeral node has no children; its owner is an open session that lists its path; sessions list nothing else.
 *   5. a node is at most one of: ephemeral, container, with a TTL.
 *   6. `nextSequence` of a node is above every counter that was used for its children.
 *   7. a session has no replies below `settled`, and at most REPLIES_MAX in total.
 *   8. `nodes` is the number of nodes below the root; `reapable` has the containers and the nodes with a TTL that have no children.
 *
 * Snapshots do not include `nodes`, `reapable` and `acls`, because they can be derived from the nodes.
 */
export interface TreeState {
  index: number;
  revision: number;
  /** The group was restored from a backup, and `revision` has not made its jump yet (invariant 2). */
  restored: boolean;
  nodes: number;
  readonly root: TreeNode;
  readonly sessions: Map<string, Session>;
  readonly reapable: ReapIndex;
  /** Equal ACLs share one object; the key is the ACL as text. */
  readonly acls: Map<string, Acl>;
}

export interface Session {
  readonly id: string;
  readonly ttlMs: number;
  readonly creator: string;
  readonly password: Uint8Array | undefined;
  /** Fingerprint of the key that opened it. Undefined if callers were not authenticated, or the session is older than this field. */
  readonly holder: string | undefined;
  /** The connection that owns a ZooKeeper session; 0 for none in particular. */
  connection: number;
  /** Paths of the nodes that are deleted with the session. */
  readonly ephemerals: Set<string>;
  /** The client has the replies to all requests below this number. */
  settled: number;
  /** Replies to later requests, by request number. */
  readonly replies: Map<number, Reply>;
}

export function newState(): TreeState {
  return {
    index: 0,
    revision: 0,
    restored: false,
    nodes: 0,
    root: new TreeNode({ packed: '', revision: 0, nowMs: 0, creator: '' }),
    sessions: new Map(),
    reapable: new ReapIndex(),
    acls: new Map(),
  };
}

export function newSession(from: {
  id: string;
  ttlMs: number;
  creator: string;
  password?: Uint8Array | undefined;
  holder?: string | undefined;
}): Session {
  const { id, ttlMs, creator, password, holder } = from;
  return { id, ttlMs, creator, password, holder, connection: 0, ephemerals: new Set(), settled: 0, replies: new Map() };
}

/** Follows a path as far as it exists: returns the last existing node and the number of segments up to it. */
export function walkPath(state: TreeState, segments: readonly string[]): { node: TreeNode; depth: number } {
  let node = state.root;
  let depth = 0;
  for (; depth < segments.length; depth++) {
    const next = node.directory?.get(segments[depth]!);
    if (!next) break;
    node = next;
  }
  return { node, depth };
}

/** Finds the node at a path without validating the path, which costs more than the search. If there is none, `parsePath` can tell why. */
export function nodeAt(state: TreeState, path: string): TreeNode | undefined {
  if (path === '/') return state.root;
  if (!path.startsWith('/')) return undefined;
  let node = state.root;
  for (let begin = 1; ; ) {
    const end = path.indexOf('/', begin);
    const next = node.directory?.get(end === -1 ? path.slice(begin) : path.slice(begin, end));
    if (!next || end === -1) return next;
    node = next;
    begin = end + 1;
  }
}

/** Sorts by UTF-16 units, which is the order of `list`, of deletions and of snapshots. */
export function sortNames(names: Iterable<string>): string[] {
  return [...names].sort();
}
