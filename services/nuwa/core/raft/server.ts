import { assertInvariant } from '../../../base/assert.ts';
import type { Random } from '../../../base/random.ts';
import { Disk } from './disk.ts';
import type { Lease } from './lease.ts';
import { RaftLog } from './log.ts';
import { memberOf, votersOf } from './members.ts';
import type { Progress } from './progress.ts';
import type { PendingRead } from './reads.ts';
import type {
  Entry,
  GroupConfig,
  RaftEffects,
  RaftLimits,
  RaftMessage,
  RaftRole,
  RaftStored,
  RaftTiming,
  ServerId,
  SnapshotMetadata,
} from './types.ts';

export interface RaftOptions {
  id: ServerId;
  stored: RaftStored;
  timing: RaftTiming;
  limits: RaftLimits;
  random: Random;
}

/** State that only a leader has (Ongaro's Raft dissertation, figure 3.1, "volatile state on leaders"). */
export interface LeaderState {
  /** Replication progress of each other member. */
  readonly progress: Map<ServerId, Progress>;
  /** Index of the noop that opened the term. All entries from here on are of this term. */
  readonly firstIndex: number;
  /** Number of heartbeat rounds in this term. */
  round: number;
  heartbeatElapsedTicks: number;
  readonly lease: Lease;
  /** Linearizable reads that wait for a majority to confirm this leader, in order of arrival. */
  reads: PendingRead[];
  transfer?: { readonly to: ServerId; sinceTick: number };
}

/** State during an election, or before it (`preCandidate`). */
export interface Election {
  readonly votes: Map<ServerId, boolean>;
  /** Sequence number of the write that stores our own vote, which counts only once it is on disk. Absent for a pre-vote, which is not binding. */
  ownVoteSeq?: number;
}

/**
 * The state of a Raft server. The other files of this directory have the functions that work on it, one idea per file. `out` collects the effects of
 * the current step. `log.mark` describes the latest snapshot. Section numbers refer to Ongaro's dissertation. Invariants:
 *
 * 1. role is `leader` exactly if `leading` is set; `preCandidate` or `candidate` exactly if `election` is set.
 * 2. emittedIndex ≤ commitIndex ≤ log.lastIndex; log.mark.index ≤ emittedIndex.
 * 3. term never decreases, and `vote` is set at most once per term (section 3.4).
 */
export class Server {
  readonly id: ServerId;
  readonly timing: RaftTiming;
  readonly limits: RaftLimits;
  readonly random: Random;
  readonly log: RaftLog;
  readonly disk: Disk;

  role: RaftRole = 'follower';
  term: number;
  vote: ServerId | undefined;
  leader: ServerId | undefined;
  commitIndex: number;
  /** Index of the last entry that was returned in `effects.committed`. */
  emittedIndex: number;
  leading: LeaderState | undefined;
  election: Election | undefined;

  /** Ticks since the start of this server. */
  tick = 0;
  /** The election timer: the tick of its last reset (a message from the leader, a vote or a campaign), and its length. */
  timerStartTick = 0;
  timeoutTicks = 0;

  /** Only on a follower: the index of the snapshot that it waits for; see following.ts. */
  wantedSnapshot: number | undefined;
  /** Only on a follower: the latest round and matching index that it has answered in this term. */
  answeredRound = 0;
  answeredMatch = 0;

  out: RaftEffects = noEffects();
  #hardStateChanged = false;
  /** The first log entry that has not been handed out for writing. */
  #unissuedIndex: number;
  #voters: ServerId[] = [];
  #votersOf: GroupConfig | undefined;

  constructor({ id, stored, timing, limits, random }: RaftOptions) {
    this.id = id;
    this.timing = timing;
    this.limits = limits;
    this.random = random;
    this.log = new RaftLog(stored.snapshot, stored.entries);
    this.disk = new Disk(this.log.lastIndex);
    this.term = stored.hardState.term;
    this.vote = stored.hardState.vote;
    this.commitIndex = this.emittedIndex = stored.snapshot.index;
    this.#unissuedIndex = this.log.lastIndex + 1;
    assertInvariant(this.term >= this.log.lastTerm, `the log is of term ${this.log.lastTerm}, the hard state of term ${this.term}`);
    this.randomizeElectionTimer();
  }

  /** The members whose copies and votes count, according to the latest configuration in the log (section 4.1). */
  get voters(): readonly ServerId[] {
    const { config } = this.log;
    if (config !== this.#votersOf) {
      this.#votersOf = config;
      this.#voters = votersOf(config);
    }
    return this.#voters;
  }

  isVoter(id: ServerId): boolean {
    return this.voters.includes(id);
  }

  /**
   * Voters may run for leader. So may a server whose removal is not known to be committed, although its own vote does not count, because it may
   * have the only log that is good enough (section 4.2.2, figure 4.6). Learners may not.
   */
  get mayCampaign(): boolean {
    return this.isVoter(this.id) || (!memberOf(this.log.config, this.id) && this.log.configIndex > this.commitIndex);
  }

  /** Whether the leader heard from a member recently. All count as active when a term starts, to give a new leader time to hear from them. */
  isActive(progress: Progress): boolean {
    return this.tick - progress.heardTick < this.timing.electionTicks;
  }

  /** Starts a new election timeout with a random length, which keeps candidates apart (section 3.4). */
  randomizeElectionTimer(): void {
    const { electionTicks } = this.timing;
    this.campaignAfter(electionTicks + this.random.int((electionTicks >> 1) + 1));
  }

  /** Restarts the election timer with the same length, or with a new random one if it was shortened. */
  restartElectionTimer(): void {
    if (this.timeoutTicks < this.timing.electionTicks) this.randomizeElectionTimer();
    else this.timerStartTick = this.tick;
  }

  campaignAfter(ticks: number): void {
    this.timerStartTick = this.tick;
    this.timeoutTicks = ticks;
  }

  setTerm(term: number, vote: ServerId | undefined): void {
    assertInvariant(
      term > this.term || (term === this.term && this.vote === undefined),
      `term ${term} after ${this.term}, vote for ${vote}`,
    );
    this.term = term;
    this.vote = vote;
    this.#hardStateChanged = true;
  }

  send(to: ServerId, message: RaftMessage): void {
    this.out.messages.push({ to, message });
  }

  /** Sends after everything written up to and including this step is on disk. */
  sendAfterWrite(to: ServerId, message: RaftMessage): void {
    this.out.afterWrite.push({ to, message });
  }

  /** Whether the current term and vote are on disk, including changes in this step. */
  get hardStateWritten(): boolean {
    return !this.#hardStateChanged && this.disk.hasHardState;
  }

  append(entries: readonly Entry[]): void {
    this.log.append(entries);
  }

  truncateFrom(index: number): void {
    assertInvariant(index > this.commitIndex, `committed entry ${index} is cut off, ${this.commitIndex} are committed`);
    this.log.truncateFrom(index);
    this.disk.truncatedFrom(index);
    this.#unissuedIndex = Math.min(this.#unissuedIndex, index);
  }

  compact(index: number): void {
    assertInvariant(index <= this.emittedIndex, `compacted up to ${index}, given out are ${this.emittedIndex}`);
    this.log.compact(index, this.limits.keptBytesMax);
  }

  resetLog(mark: SnapshotMetadata): void {
    this.log.reset(mark);
    this.disk.reset(mark.index);
    this.#unissuedIndex = mark.index + 1;
    this.commitIndex = this.emittedIndex = mark.index;
  }

  /** Ends a step: combines its changes into one write, and returns newly committed entries that are on this disk. */
  takeEffects(): RaftEffects {
    const { out, log, disk } = this;
    if (this.#hardStateChanged || this.#unissuedIndex <= log.lastIndex) {
      const seq = disk.issue(log.lastIndex, this.#hardStateChanged);
      const entries = log.slice(this.#unissuedIndex, log.lastIndex);
      out.write = this.#hardStateChanged ? { seq, hardState: { term: this.term, vote: this.vote }, entries } : { seq, entries };
      this.#hardStateChanged = false;
      this.#unissuedIndex = log.lastIndex + 1;
    }
    if (disk.idle && out.afterWrite.length > 0) {
      out.messages.push(...out.afterWrite);
      out.afterWrite = [];
    }
    const applicable = Math.min(this.commitIndex, disk.writtenIndex);
    if (applicable > this.emittedIndex) {
      out.committed = log.slice(this.emittedIndex + 1, applicable);
      this.emittedIndex = applicable;
    }
    this.out = noEffects();
    return out;
  }
}

function noEffects(): RaftEffects {
  return { messages: [], afterWrite: [], committed: [], readable: [], readsLost: [] };
}
