import type { NuwaEvent } from '../../contract.ts';
import type { DiskWrite, GroupConfig, MemberChange, RaftMessage, RaftStatus, ServerId, SnapshotMetadata } from '../raft/types.ts';
import type { Command, Reply } from '../tree/command.ts';
import type { TreeState } from '../tree/state.ts';

/**
 * A member is a complete Nuwa server without sockets and disks: Raft, the tree, the session clocks, and pending changes and reads.
 * `member.step(event, now)` returns what to send, write and answer. The real server (../../group) connects it to sockets and files. The simulator
 * runs a group of members from a seed.
 *
 * The path of a change: submit → (forwarded to the leader) → log → committed → applied on every server → answered by the server that received it, in
 * log order. If its result is unknown (the leader changed, or a message was lost), it is reported as `lost`, and the client retries it with the same
 * request number.
 */
export interface Now {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

/** Identifies a pending change, read or keep-alive on this server. Chosen by the caller and never reused. */
export type WaitId = number;

export type MemberEvent =
  /** One for every TICK_MS. Several can come at once. */
  | { readonly kind: 'tick' }
  | { readonly kind: 'receive'; readonly from: ServerId; readonly message: PeerMessage }
  /** Changes of our own clients, collected in one turn of the event loop. Ids count up from `firstId`. */
  | { readonly kind: 'submit'; readonly firstId: WaitId; readonly commands: readonly Command[] }
  /** Linearizable reads, collected in one turn. `readable` reports when the tree may be read for them. */
  | { readonly kind: 'read'; readonly ids: readonly WaitId[] }
  /** Renews a session. The effect `alive` answers, once the leader has recorded the renewal and confirmed that it was still the leader. */
  | { readonly kind: 'keepAlive'; readonly id: WaitId; readonly session: string }
  /** Renews sessions whose clients were active. Needs no answer. */
  | { readonly kind: 'touch'; readonly sessions: readonly string[] }
  | { readonly kind: 'written'; readonly seq: number }
  | { readonly kind: 'compacted'; readonly index: number }
  /** The requested snapshot, with the latest events before it for watchers. */
  | { readonly kind: 'snapshotLoaded'; readonly mark: SnapshotMetadata; readonly state: TreeState; readonly events: readonly NuwaEvent[] }
  /** The snapshot could not be fetched. Each started fetch must end with `snapshotLoaded` or `snapshotFailed`. */
  | { readonly kind: 'snapshotFailed' }
  | { readonly kind: 'peerLost'; readonly peer: ServerId }
  | { readonly kind: 'changeMembers'; readonly id: WaitId; readonly change: MemberChange }
  | { readonly kind: 'transfer'; readonly id: WaitId; readonly to: ServerId }
  | { readonly kind: 'campaign' };

/** Messages between servers. `batch` is an encoded CommandBatch. */
export type PeerMessage =
  | { readonly kind: 'raft'; readonly message: RaftMessage }
  /** Forwards changes of this server's clients to the leader, which appends them or replies `refused` with the same `batchId`. */
  | { readonly kind: 'forward'; readonly term: number; readonly batchId: number; readonly batch: Uint8Array }
  | { readonly kind: 'refused'; readonly batchId: number }
  /** A ReadIndex request to the leader, with sessions to renew. The answer lists those that have ended in `gone`. */
  | { readonly kind: 'ask'; readonly term: number; readonly askId: number; readonly sessions: readonly string[] }
  | { readonly kind: 'answer'; readonly askId: number; readonly index: number; readonly gone: readonly string[] }
  | { readonly kind: 'noAnswer'; readonly askId: number }
  /** Sessions for the leader to renew. There is no reply. */
  | { readonly kind: 'touched'; readonly sessions: readonly string[] };

export interface MemberEffects {
  write?: DiskWrite;
  /** Can be sent at once. */
  messages: { to: ServerId; message: PeerMessage }[];
  /** Must be sent only after all writes up to this step are on disk. */
  afterWrite: { to: ServerId; message: PeerMessage }[];
  /** The replies to clients' changes, in log order. */
  replies: { id: WaitId; reply: Reply }[];
  /** Reads that may now access the tree. `alive` answers keep-alives: whether each session still exists. */
  readable: WaitId[];
  alive: { id: WaitId; lives: boolean }[];
  /** The result is unknown, or there is no leader: the client must try again, here or on another server. */
  lost: WaitId[];
  /** Results of `changeMembers` and `transfer`. */
  done: { id: WaitId; problem?: string }[];
  /** Changes of the tree in this step, in order. */
  events: NuwaEvent[];
  /** The tree was replaced by a later one, and some changes in between are unknown. Watchers must read everything again. */
  eventsMissed: boolean;
  fetchSnapshot?: { from: ServerId; index: number };
  /** This server now follows another leader, or none, so its clients' view may be stale. */
  leaderChanged: boolean;
}

export interface MemberStatus extends RaftStatus {
  readonly appliedIndex: number;
  readonly config: GroupConfig;
  readonly sessions: number;
}
