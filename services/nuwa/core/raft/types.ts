/**
 * Types of Nuwa's Raft core. The core is one server's part of the protocol as a pure function of events: `raft.step(event)` changes the server's
 * state and returns what to send, write, apply and answer. It reads no clock, gets its random numbers from a given generator, and does no I/O. So
 * a whole group can run in one process from one seed.
 *
 * Source: D. Ongaro, "Consensus: Bridging Theory and Practice" (dissertation, Stanford 2014). Section numbers in this directory refer to it.
 */

/** Name of a server in the group, such as `nuwa-1`. Never reused for a server with other data. */
export type ServerId = string;

export interface GroupMember {
  readonly id: ServerId;
  /** Address for peers and clients, `tcp://host:port`. Not interpreted here. */
  readonly address: string;
  /** A voter's copies and votes count. A learner receives the log but does not count (section 4.2.1). */
  readonly role: 'voter' | 'learner';
}

/** The members, sorted by id. A server uses the latest configuration in its log, committed or not (section 4.1). */
export interface GroupConfig {
  readonly members: readonly GroupMember[];
}

/** Raft's persistent state. It must be on disk before other servers learn about it (section 3.3, figure 3.1). */
export interface HardState {
  readonly term: number;
  readonly vote: ServerId | undefined;
}

/**
 * A log entry. `commands` entries have the changes that one server collected in one turn, so that the cost of Raft is per batch, not per command;
 * `data` is not interpreted here. `noop` opens a term (section 3.6.2). `config` has a group configuration.
 */
export interface Entry {
  readonly index: number;
  readonly term: number;
  readonly kind: 'noop' | 'commands' | 'config';
  /**
   * Time from the wall clock of the leader that created the entry, never earlier than that of the previous entry. The state machine knows no
   * other time. A `noop` has no time of its own: it takes that of the previous entry, or 0 if that was compacted.
   */
  readonly timeMs: number;
  readonly data: Uint8Array;
  readonly config?: GroupConfig;
}

/** The last entry that a snapshot covers, and the group's configuration at that entry. */
export interface SnapshotMetadata {
  readonly index: number;
  readonly term: number;
  readonly config: GroupConfig;
}

// ---- events ----

export type RaftEvent =
  /** One tick has passed; its length is up to the owner (see RaftTiming). `nowMs`: monotonic clock, only needed for leases. */
  | { readonly kind: 'tick'; readonly nowMs?: number }
  | { readonly kind: 'receive'; readonly from: ServerId; readonly message: RaftMessage }
  /** Appends one entry per payload on the leader. Other servers answer `effects.refused`. */
  | { readonly kind: 'propose'; readonly timeMs: number; readonly payloads: readonly Uint8Array[] }
  /**
   * Asks the leader for the index at which a read is linearizable (section 6.4). `from`: the follower that asked, in a message of term `term`, which
   * also confirms that it still followed this leader. A server that is not the leader answers `effects.readsLost`.
   */
  | { readonly kind: 'read'; readonly id: number; readonly from?: ServerId; readonly term?: number; readonly nowMs?: number }
  /** All writes up to `seq` are on disk. */
  | { readonly kind: 'written'; readonly seq: number }
  /** A snapshot up to `index` is on disk, so entries up to there can be discarded (some are kept for followers that lag behind). */
  | { readonly kind: 'compacted'; readonly index: number }
  /** The snapshot requested by `effects.fetchSnapshot` is on disk and loaded. The log now starts after it. */
  | { readonly kind: 'snapshotLoaded'; readonly mark: SnapshotMetadata }
  /**
   * The snapshot could not be fetched, and will not be installed later. Each fetch must end with this event or `snapshotLoaded`. Until then no
   * entries are accepted, because installing a snapshot discards the log, including what was acknowledged meanwhile.
   */
  | { readonly kind: 'snapshotFailed' }
  /** A peer's connection broke, so it may be dead. If it was the leader, a follower may skip its election timeout; pre-vote makes that safe. */
  | { readonly kind: 'peerLost'; readonly peer: ServerId }
  /**
   * Changes the group on the leader, one change at a time (section 4.1). The answer is `effects.refused` on other servers, and while another change
   * is in progress.
   */
  | { readonly kind: 'changeMembers'; readonly timeMs: number; readonly change: MemberChange }
  /** Makes the leader hand over to a voter, after bringing it up to date (section 3.10). */
  | { readonly kind: 'transfer'; readonly to: ServerId }
  /** Runs for leader now, with pre-vote. The first server of a new group uses this to skip the first timeout. */
  | { readonly kind: 'campaign' };

export type MemberChange =
  /** Adds a learner. `promote` it when it has caught up. */
  | { readonly kind: 'add'; readonly id: ServerId; readonly address: string }
  | { readonly kind: 'promote'; readonly id: ServerId }
  | { readonly kind: 'remove'; readonly id: ServerId }
  | { readonly kind: 'move'; readonly id: ServerId; readonly address: string };

// ---- messages between servers ----

export type RaftMessage =
  /** `pre`: a pre-vote, which changes no terms (section 9.6). `force`: requested by the leader itself (leadership transfer, section 4.2.3). */
  | {
      readonly kind: 'vote';
      readonly term: number;
      readonly pre: boolean;
      readonly force: boolean;
      readonly lastIndex: number;
      readonly lastTerm: number;
    }
  | { readonly kind: 'voteReply'; readonly term: number; readonly pre: boolean; readonly granted: boolean }
  /** Appends entries. Without entries it is a heartbeat. `round` counts the heartbeats of the term. Replies repeat it, which confirms reads. */
  | {
      readonly kind: 'append';
      readonly term: number;
      readonly prevIndex: number;
      readonly prevTerm: number;
      readonly entries: readonly Entry[];
      readonly commit: number;
      readonly round: number;
    }
  | {
      readonly kind: 'appendReply';
      readonly term: number;
      readonly round: number;
      /** `accepted`: on disk, the follower's log matches the leader's up to `matchIndex`. If refused, `matchIndex` is the refused `prevIndex`. */
      readonly accepted: boolean;
      readonly matchIndex: number;
      /** The follower's conflicting term in a refusal, and the index where it starts (end of section 3.5). */
      readonly conflictIndex?: number;
      readonly conflictTerm?: number;
    }
  /** The follower needs compacted entries, so it must fetch the leader's snapshot, of at least this index. `indexTerm`: that entry's term. */
  | { readonly kind: 'snapshot'; readonly term: number; readonly index: number; readonly indexTerm: number; readonly round: number }
  | { readonly kind: 'timeoutNow'; readonly term: number };

// ---- actions for the caller ----

export interface OutgoingMessage {
  readonly to: ServerId;
  readonly message: RaftMessage;
}

/** Must be written in order of `seq`. Several writes may share one sync. */
export interface DiskWrite {
  readonly seq: number;
  readonly hardState?: HardState;
  /** Consecutive entries. They replace all existing entries from `entries[0].index` on. */
  readonly entries: readonly Entry[];
}

/**
 * The results of a step. Only one order matters: `afterWrite` must be sent only when all writes up to and including this step's are on disk;
 * report that with `written`. `messages` can be sent at once: a leader sends entries while its own disk is still writing them (section 10.2.1).
 */
export interface RaftEffects {
  write?: DiskWrite;
  messages: OutgoingMessage[];
  afterWrite: OutgoingMessage[];
  /** Entries that are committed and on this server's disk. Apply them in this order. Each entry comes once. */
  committed: Entry[];
  /** Reads that can be answered when `index` is applied here. */
  readable: { id: number; index: number; from?: ServerId }[];
  /** Reads that cannot be confirmed, because this server is not (or no longer) the leader. */
  readsLost: { id: number; from?: ServerId }[];
  /** The reason why a `propose`, `changeMembers` or `transfer` was refused. */
  refused?: string;
  /** Result of an accepted `propose` or `changeMembers`. */
  proposed?: { firstIndex: number; term: number };
  /**
   * Fetch the snapshot of `from`, with at least `index`, and answer with `snapshotLoaded` or `snapshotFailed`. This is repeated while the
   * snapshot is needed; ignore it while a fetch is in progress. The snapshot replaces the log on disk after all writes that were issued before.
   * Writes issued during the fetch have no entries, and their hard state stays valid.
   */
  fetchSnapshot?: { from: ServerId; index: number };
}

export interface RaftTiming {
  /** A follower that hears nothing runs for leader after 1 to 1.5 times this many ticks. */
  electionTicks: number;
  heartbeatTicks: number;
  /**
   * For this long after the start of a heartbeat round that a majority answered, the leader answers reads without another round (section 6.4.1).
   * Must be shorter than `electionTicks`, by more than clocks may differ. 0: off. Must be the same on all servers of a group, because voters have
   * to respect it.
   */
  leaseMs?: number;
}

export interface RaftLimits {
  /** Maximum bytes of data in one append message (but at least one entry). */
  appendBytesMax: number;
  /** Maximum number of unanswered append messages per follower. */
  inflightMax: number;
  /** Bytes of compacted entries that are kept for followers that lag behind. */
  keptBytesMax: number;
}

export type RaftRole = 'follower' | 'preCandidate' | 'candidate' | 'leader';

export interface RaftStatus {
  readonly id: ServerId;
  readonly role: RaftRole;
  readonly term: number;
  readonly leader: ServerId | undefined;
  readonly lastIndex: number;
  readonly commitIndex: number;
  readonly config: GroupConfig;
  /** Replication progress of each other member. Empty except on the leader. */
  readonly progress: readonly {
    readonly id: ServerId;
    readonly matchIndex: number;
    readonly state: 'probe' | 'replicate' | 'snapshot';
    readonly active: boolean;
  }[];
}

/** The persistent state that a server loads at its start. */
export interface RaftStored {
  readonly hardState: HardState;
  /** The log starts after this entry. If nothing was compacted: index 0 and the first configuration of the group. */
  readonly snapshot: SnapshotMetadata;
  readonly entries: readonly Entry[];
}
