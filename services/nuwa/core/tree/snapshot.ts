import { assertInvariant } from '../../../base/assert.ts';
import { internAcl } from './acl.ts';
import type { PackedValue } from './bytes.ts';
import type { Reply } from './command.ts';
import { Directory } from './directory.ts';
import { attach } from './edit.ts';
import { rarePropsOf, TreeNode } from './node.ts';
import { parentPath } from './path.ts';
import { newSession, newState, nodeAt, type Session, sortNames, type TreeState } from './state.ts';

/**
 * Converts Nuwa's replicated state to the rows of a snapshot, and back, without data that can be derived (see state.ts). Equal states produce equal
 * rows, whatever their history: nodes come in tree order, parents first and children by name; sessions are sorted by id. Both directions work row by
 * row: a tree of a million nodes takes 300 MB, and all its rows at once would take as much again.
 */
export type NodeRow = [
  path: string,
  value: PackedValue,
  version: number,
  createRevision: number,
  modifyRevision: number,
  createdAtMs: number,
  modifiedAtMs: number,
  creator: string,
  ephemeralOwner: string | null,
  nextSequence: number,
  childVersion: number,
  childRevision: number,
  container: boolean,
  ttlMs: number | null,
  aclVersion: number,
  acl: AclRow[] | null,
];

export type AclRow = [permissions: number, scheme: string, id: string];

/** A session, with the replies that it keeps for retries (the client has all below `settled`). Many replies take several consecutive rows. */
export type SessionRow = [
  id: string,
  ttlMs: number,
  creator: string,
  settled: number,
  replies: [request: number, reply: Reply][],
  password: Uint8Array | null,
  connection: number,
  /** Fingerprint of the key that opened the session, if any. */
  holder?: string,
];

/** Size limit of the replies in one row. A transaction's reply can take about 100 KB, and a session may have 1,000 replies. */
const REPLIES_BYTES_MAX = 256 * 1024;

/** The state must not change during the iteration. */
export function* nodeRows({ root }: TreeState): Generator<NodeRow> {
  yield toRow('/', root);
  const stack: { prefix: string; directory: Directory; names: Iterator<string> }[] = [];
  const enter = (prefix: string, { children }: TreeNode): void => {
    if (children) stack.push({ prefix, directory: children, names: children.names()[Symbol.iterator]() });
  };
  enter('/', root);
  for (let top = stack.at(-1); top; top = stack.at(-1)) {
    const { value: name, done } = top.names.next();
    if (done) {
      stack.pop();
      continue;
    }
    const path = top.prefix + name;
    const node = top.directory.get(name)!;
    yield toRow(path, node);
    enter(`${path}/`, node);
  }
}

/** The state must not change during the iteration. */
export function* sessionRows({ sessions }: TreeState): Generator<SessionRow> {
  for (const id of sortNames(sessions.keys())) {
    const session = sessions.get(id)!;
    const { ttlMs, creator, settled, password = null, connection, holder } = session;
    for (const replies of replyPortions(session)) {
      const row: SessionRow = [id, ttlMs, creator, settled, replies, password, connection];
      if (holder !== undefined) row.push(holder);
      yield row;
    }
  }
}

/** Builds a state from rows as they arrive: first sessions, then nodes in tree order. */
export class SnapshotRestorer {
  readonly #state = newState();
  // Interns strings: a few creators create most nodes, so equal names share one string.
  readonly #texts = new Map<string, string>();
  /** The parent of the last node, which most nodes share with the node before them. */
  #parent: { path: string; node: TreeNode } = { path: '/', node: this.#state.root };

  constructor({ index, revision, restored = false }: { index: number; revision: number; restored?: boolean }) {
    this.#state.index = index;
    this.#state.revision = revision;
    this.#state.restored = restored;
  }

  addSession([id, ttlMs, creator, settled, replies, password, connection, holder]: SessionRow): void {
    const { sessions } = this.#state;
    const session = sessions.get(id) ?? this.#newSession({ id, ttlMs, creator, holder }, password);
    session.settled = settled;
    session.connection = connection;
    for (const [request, reply] of replies) session.replies.set(request, reply);
    sessions.set(session.id, session);
  }

  addNode(row: NodeRow): void {
    const [path] = row;
    const node = this.#nodeOf(row);
    if (path === '/') {
      Object.assign(this.#state.root, node);
      return;
    }
    const above = parentPath(path);
    if (above !== this.#parent.path) {
      const parent = nodeAt(this.#state, above);
      assertInvariant(parent, `the parent of ${path} comes before it`);
      this.#parent = { path: above, node: parent };
    }
    attach(this.#state, this.#parent.node, path, path.slice(path.lastIndexOf('/') + 1), node);
  }

  finish(): TreeState {
    return this.#state;
  }

  #nodeOf(row: NodeRow): TreeNode {
    const [path, packed, version, createRevision, modifyRevision, createdAtMs, modifiedAtMs, creator, owner] = row;
    const node = new TreeNode({ packed, revision: createRevision, nowMs: createdAtMs, creator: this.#intern(creator) });
    node.version = version;
    node.modifyRevision = modifyRevision;
    node.modifiedAtMs = modifiedAtMs;
    assertInvariant(owner === null || this.#state.sessions.has(owner), `the owner of ${path} is open`);
    const nextSequence = row[9];
    const childVersion = row[10];
    if (childVersion > 0 || nextSequence > 0) {
      node.directory = Object.assign(new Directory(createRevision), { nextSequence, childVersion, childRevision: row[11] });
    }
    node.rare = rarePropsOf({
      ephemeralOwner: owner === null ? undefined : this.#intern(owner),
      container: row[12],
      ttlMs: row[13] ?? undefined,
      aclVersion: row[14],
      acl: row[15]
        ? internAcl(
            this.#state,
            row[15].map(([permissions, scheme, id]) => ({ permissions, scheme, id })),
          )
        : undefined,
    });
    return node;
  }

  #newSession(of: { id: string; ttlMs: number; creator: string; holder: string | undefined }, password: Uint8Array | null): Session {
    const { id, ttlMs, creator, holder } = of;
    const passwordCopy = password === null ? undefined : new Uint8Array(password);
    const holderField = holder === undefined ? {} : { holder: this.#intern(holder) };
    return newSession({ id: this.#intern(id), ttlMs, creator: this.#intern(creator), password: passwordCopy, ...holderField });
  }

  #intern(text: string): string {
    const known = this.#texts.get(text);
    if (known === undefined) this.#texts.set(text, text);
    return known ?? text;
  }
}

function toRow(path: string, node: TreeNode): NodeRow {
  const acl = node.rare?.acl?.map(({ permissions, scheme, id }): AclRow => [permissions, scheme, id]);
  return [
    path,
    node.packed,
    node.version,
    node.createRevision,
    node.modifyRevision,
    node.createdAtMs,
    node.modifiedAtMs,
    node.creator,
    node.ephemeralOwner ?? null,
    node.nextSequence,
    node.childVersion,
    node.childRevision,
    node.container,
    node.ttlMs ?? null,
    node.aclVersion,
    acl ?? null,
  ];
}

/** A session's replies in portions of one row each, sorted by request number. A session without replies gets one empty portion. */
function* replyPortions({ replies }: Session): Generator<[request: number, reply: Reply][]> {
  let portion: [number, Reply][] = [];
  let bytes = 0;
  for (const each of [...replies].sort(([a], [b]) => a - b)) {
    if (bytes > REPLIES_BYTES_MAX) {
      yield portion;
      portion = [];
      bytes = 0;
    }
    portion.push(each);
    bytes += replyBytes(each[1]);
  }
  yield portion;
}

function replyBytes(reply: Reply): number {
  if (reply.kind === 'refused') return 100 + reply.reason.length;
  let bytes = 300 + (reply.path?.length ?? 0);
  for (const { path } of reply.results ?? []) bytes += 300 + (path?.length ?? 0);
  return bytes;
}
