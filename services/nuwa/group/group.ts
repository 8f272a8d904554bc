import { messageOf } from '../../base/errors.ts';
import { NuwaError, type NuwaEvent } from '../contract.ts';
import { MEMBER_TIMING, type Member } from '../core/member/member.ts';
import type { MemberEffects, MemberEvent, Now, PeerMessage } from '../core/member/types.ts';
import type { GroupConfig, MemberChange, ServerId } from '../core/raft/types.ts';
import type { Command } from '../core/tree/command.ts';
import type { EventRing } from '../core/tree/event-ring.ts';
import type { TreeState } from '../core/tree/state.ts';
import { Links, type Peer } from '../peer/links.ts';
import { MessagesAwaitingDisk } from './after-write.ts';
import { commandSizeProblem } from './command-size.ts';
import { GroupCounts } from './counts.ts';
import { WriteQueue } from './disk.ts';
import { Listeners } from './listeners.ts';
import { notLeaderError } from './not-leader.ts';
import type { GroupOptions } from './options.ts';
import { type DownReason, participationOf, RefusedByGroup } from './participation.ts';
import { type OnAlive, type OnReadable, type OnReply, PendingRequests } from './pending-requests.ts';
import type { NuwaGroup } from './port.ts';
import { Snapshots } from './snapshots.ts';
import { Ticker } from './ticker.ts';
import { VoteGate } from './voting.ts';

/** Ticks without a leader after which this server counts as cut off: two election timeouts, by when a group that can elect a leader has done so. */
const CUT_OFF_TICKS = 2 * MEMBER_TIMING.electionTicks;
/** A session with a shorter TTL keeps the server ticking at full rate, because its client cannot wait for batched ticks (ticker.ts). */
const BATCHED_TICKS_TTL_MS_MIN = 4_000;

/**
 * Runs one Nuwa server in its Raft group: connects its pure state machine (`Member`) to real sockets and files. Everything that arrives in one turn
 * of the event loop, from peers, clients, the disk and the clock, is collected and passed to the member. Then all effects are carried out together:
 * one disk write, one call per peer, then the replies to clients. So the busier the server, the more changes share one log entry, sync and call. This
 * class makes no decisions about the protocol. Messages, writes and ticks may be late or missing; the member is designed for that.
 */
export class Group implements NuwaGroup {
  readonly id: ServerId;
  readonly counts = new GroupCounts();
  readonly snapshots: Snapshots;
  readonly #options: GroupOptions;
  readonly #member: Member;
  readonly #disk: WriteQueue;
  readonly #voting: VoteGate;
  readonly #waiting = new PendingRequests();
  readonly #onEvents = new Listeners<readonly NuwaEvent[]>();
  readonly #onMissed = new Listeners<void>();
  readonly #onTick = new Listeners<void>();
  readonly #ticker = new Ticker(() => this.#queueTurn());
  readonly #leaving = new AbortController();
  #links: Links | undefined;
  /** Why this server does not take part in its group, as a code and as a message. */
  #downReason: DownReason | undefined = 'starting';
  #whyDown: string | undefined;
  #stopped: Promise<void> | undefined;
  #turnQueued = false;
  #turnEvents: MemberEvent[] = [];
  #commands: Command[] = [];
  #replyCallbacks: OnReply[] = [];
  #readers: OnReadable[] = [];
  /** Sessions whose clients were active since the last tick. */
  readonly #touched = new Set<string>();
  readonly #afterWrite = new MessagesAwaitingDisk();
  #appliedConfig: object | undefined;
  #leaderlessTicks = 0;
  #now: Now = { monotonicMs: 0, wallMs: 0 };

  constructor(options: GroupOptions) {
    const { member, storage, clock, log } = options;
    this.#options = options;
    this.#member = member;
    this.id = member.id;
    this.#voting = new VoteGate({ id: this.id, birth: storage.birth, log });
    this.#disk = new WriteQueue({
      storage,
      clock,
      onWritten: (seq, tookMs) => {
        this.counts.sync.observe(tookMs);
        this.#enqueue({ kind: 'written', seq });
      },
      onFailed: (error) => this.#becomeUnwritable(error),
    });
    this.snapshots = new Snapshots({
      storage,
      disk: this.#disk,
      clock,
      log,
      appliedIndex: () => member.state.index,
      onMade: ({ index }) => this.#enqueue({ kind: 'compacted', index }),
      onFetched: (loaded) => {
        if (this.#downReason) this.#disk.release();
        else this.#enqueue({ kind: 'snapshotLoaded', ...loaded });
      },
      onFetchFailed: () => this.#enqueue({ kind: 'snapshotFailed' }),
    });
  }

  get state(): TreeState {
    return this.#member.state;
  }

  get events(): EventRing {
    return this.#member.events;
  }

  get leader(): ServerId | undefined {
    return this.#downReason ? undefined : this.#member.leader;
  }

  get writable(): boolean {
    return this.#downReason !== 'unwritable';
  }

  /** Aborts when this server no longer takes part, because it is stopping or cannot write. If the group refused it, the reason is RefusedByGroup. */
  get leaving(): AbortSignal {
    return this.#leaving.signal;
  }

  get sessionsExpired(): number {
    return this.#member.sessionsExpired;
  }

  get config(): GroupConfig {
    return this.#member.status().config;
  }

  /** Whether the group has no other voter. */
  get alone(): boolean {
    return this.config.members.every(({ id, role }) => id === this.id || role === 'learner');
  }

  /** Whether this server has had no leader for so long that the others probably have one without it. Clients should ask them instead. */
  get isCutOff(): boolean {
    return this.#downReason !== undefined || this.#leaderlessTicks > CUT_OFF_TICKS;
  }

  addressOf(id: ServerId): string | undefined {
    return this.#links?.addressOf(id);
  }

  peer(id: ServerId): Peer | undefined {
    return this.#downReason ? undefined : this.#links?.peer(id);
  }

  /** Whether the connection to that server works, as far as is known. */
  reaches(id: ServerId): boolean {
    return this.#links?.isUp(id) === true;
  }

  // ---- start and stop ----

  /** Starts taking part in the group. `ownAddress`: the address of this server for its peers. */
  start(ownAddress: string): void {
    const { cluster, clock, identity, log } = this.#options;
    this.#downReason = undefined;
    const onLost = (peer: ServerId): void => {
      this.counts.peersLost++;
      this.#enqueue({ kind: 'peerLost', peer });
    };
    this.#links = new Links({ cluster, id: this.id, ownAddress, clock, identity, log, onLost });
    this.#applyConfig();
    if (this.#downReason) return;
    this.#ticker.start();
  }

  campaign(): void {
    this.#enqueue({ kind: 'campaign' });
  }

  onTick(listener: () => void): () => void {
    return this.#onTick.add(listener);
  }

  /** Stops taking part in the group. Pending requests end with an unknown result. */
  stop(): Promise<void> {
    return (this.#stopped ??= this.#stop());
  }

  async #stop(): Promise<void> {
    this.#downReason = 'stopped';
    this.#leaving.abort();
    this.#ticker.stop();
    this.#loseAll();
    await this.#links?.close();
    if (this.#turnEvents.some(({ kind }) => kind === 'snapshotLoaded')) this.#disk.release();
    await this.#disk.hold();
  }

  // ---- requests of clients ----

  submit(command: Command, answered: OnReply): void {
    this.counts.proposals++;
    if (this.#downReason) return this.#unanswered(() => answered(undefined));
    const problem = commandSizeProblem(command);
    if (problem) return answered({ kind: 'refused', ...problem, revision: this.state.revision });
    this.#commands.push(command);
    this.#replyCallbacks.push(answered);
    this.#queueTurn();
  }

  read(ready: OnReadable): void {
    this.counts.reads++;
    if (this.#downReason) return this.#unanswered(() => ready(false));
    this.#readers.push(ready);
    this.#queueTurn();
  }

  keepAlive(session: string, answered: OnAlive): void {
    if (this.#downReason) return this.#unanswered(() => answered(undefined));
    this.#wakeIfShortTtl(session);
    this.#enqueue({ kind: 'keepAlive', id: this.#waiting.keepAlive(answered), session });
  }

  touch(session: string): void {
    this.#touched.add(session);
    this.#wakeIfShortTtl(session);
  }

  #wakeIfShortTtl(session: string): void {
    if ((this.state.sessions.get(session)?.ttlMs ?? 0) >= BATCHED_TICKS_TTL_MS_MIN) return;
    if (this.#ticker.wake()) this.#queueTurn();
  }

  onEvents(listener: (events: readonly NuwaEvent[]) => void): () => void {
    return this.#onEvents.add(listener);
  }

  onEventsMissed(listener: () => void): () => void {
    return this.#onMissed.add(listener);
  }

  changeMembers(change: MemberChange): Promise<void> {
    return this.#adminRequest((id) => this.#enqueue({ kind: 'changeMembers', id, change }));
  }

  transferLeadership(to: ServerId): Promise<void> {
    return this.#adminRequest((id) => this.#enqueue({ kind: 'transfer', id, to }));
  }

  status(): ReturnType<NuwaGroup['status']> {
    const { storage } = this.#options;
    const status = this.#member.status();
    // A server that no longer takes part is not a leader, whatever its role was when it stopped.
    const roleOverride = this.#downReason ? ({ role: 'follower', leader: undefined, progress: [] } as const) : {};
    const problems = [this.#whyDown ?? this.#voting.problem, ...this.snapshots.problems].filter((problem) => problem !== undefined);
    const files = { snapshotIndex: storage.newestSnapshot().index, logBytes: storage.logBytes, writable: this.writable };
    return { ...status, ...roleOverride, ...files, part: participationOf(this.#downReason, this.#voting), problems };
  }

  // ---- for peers ----

  receive(from: ServerId, address: string, messages: readonly PeerMessage[], voter: boolean): void {
    if (this.#downReason) return;
    this.#links!.noteAddress(from, address);
    for (const message of this.#voting.filterMessages(from, messages, voter)) this.#turnEvents.push({ kind: 'receive', from, message });
    this.#queueTurn();
  }

  // ---- turns ----

  #enqueue(event: MemberEvent): void {
    if (this.#downReason) return;
    this.#turnEvents.push(event);
    this.#queueTurn();
  }

  #queueTurn(): void {
    if (this.#turnQueued) return;
    this.#turnQueued = true;
    setImmediate(() => {
      this.#turnQueued = false;
      if (!this.#downReason) this.#turn();
    });
  }

  #turn(): void {
    const { clock } = this.#options;
    this.#now = { monotonicMs: clock.monotonicMs(), wallMs: clock.nowMs() };
    const allEffects: MemberEffects[] = [];
    const turnEvents = this.#turnEvents;
    this.#turnEvents = [];
    for (let ticks = this.#ticksBefore(turnEvents); ticks > 0; ticks--) this.#step({ kind: 'tick' }, allEffects);
    for (const event of turnEvents) this.#step(event, allEffects);
    if (this.#downReason) return;
    if (this.#commands.length > 0) {
      const commands = this.#commands;
      const firstId = this.#waiting.changes(this.#replyCallbacks, this.#now.monotonicMs);
      this.#commands = [];
      this.#replyCallbacks = [];
      this.#step({ kind: 'submit', firstId, commands }, allEffects);
    }
    if (this.#readers.length > 0) {
      const id = this.#waiting.reads(this.#readers);
      this.#readers = [];
      this.#step({ kind: 'read', ids: [id] }, allEffects);
    }
    for (const { to, message } of this.#afterWrite.take(this.#disk.writtenSeq)) this.#links!.send(to, message);
    this.#disk.flush();
    this.#links!.flush();
    this.#notifyClients(allEffects);
    this.snapshots.maybeMake();
  }

  /** Ticks to step before the turn's events. They are batched while the group is idle: it has a leader and gets only reads and keep-alives. */
  #ticksBefore(turnEvents: readonly MemberEvent[]): number {
    const { leader } = this.#member;
    if (leader === undefined || this.#commands.length > 0 || turnEvents.some(({ kind }) => kind !== 'receive' && kind !== 'keepAlive'))
      this.#ticker.wake();
    const isFollowing = turnEvents.some((event) => event.kind === 'receive' && event.from === leader);
    return this.#ticker.take({ isLeader: leader === this.id, isFollowing });
  }

  #step(event: MemberEvent, allEffects: MemberEffects[]): void {
    if (event.kind === 'tick' && this.#touched.size > 0) {
      const sessions = [...this.#touched];
      this.#touched.clear();
      this.#step({ kind: 'touch', sessions }, allEffects);
    }
    const effects = this.#member.step(event, this.#now);
    if (event.kind === 'snapshotLoaded') this.#disk.release();
    allEffects.push(effects);
    const { write, messages, afterWrite, fetchSnapshot } = effects;
    if (write) this.#disk.write(write);
    for (const { to, message } of messages) this.#links!.send(to, message);
    this.#afterWrite.hold(this.#disk.issuedSeq, afterWrite);
    if (fetchSnapshot) {
      const { from, index } = fetchSnapshot;
      this.snapshots.fetch(from, this.#links!.addressOf(from), index, this.#links!.kuafu);
    }
    if (event.kind === 'tick' || event.kind === 'snapshotLoaded' || write?.entries.some(({ kind }) => kind === 'config'))
      this.#applyConfig();
    if (event.kind !== 'tick') return;
    this.#leaderlessTicks = this.#member.leader === undefined ? this.#leaderlessTicks + 1 : 0;
    this.#onTick.emit();
  }

  /** Notifies clients. This runs after the messages to peers were sent, so that peers need not wait for it. */
  #notifyClients(allEffects: readonly MemberEffects[]): void {
    for (const effects of allEffects) {
      if (effects.eventsMissed) this.#onMissed.emit();
      if (effects.events.length > 0) this.#onEvents.emit(effects.events);
    }
    for (const effects of allEffects) {
      this.#waiting.settle(effects, this.#now.monotonicMs, this.counts);
      if (effects.leaderChanged) this.#leaderChanged();
    }
  }

  #leaderChanged(): void {
    const { role, term, leader } = this.#member.status();
    this.counts.leaderChanges++;
    if (role === 'leader') this.counts.led++;
    this.#options.log.info({ role, term, leader }, 'nuwa.leader.changed');
  }

  #applyConfig(): void {
    const { config } = this.#member.status();
    if (config === this.#appliedConfig) return;
    this.#appliedConfig = config;
    this.#links!.configure(config);
    const refusal = this.#voting.refusal(config);
    if (refusal !== undefined) this.refuse(refusal);
  }

  #adminRequest(start: (id: number) => void): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#downReason || this.leader !== this.id) return reject(notLeaderError(this));
      const id = this.#waiting.adminRequest((problem, lost) => {
        if (lost) reject(notLeaderError(this));
        else if (problem !== undefined) reject(new NuwaError('BadMembers', problem));
        else resolve();
      });
      start(id);
    });
  }

  #unanswered(reply: () => void): void {
    this.counts.unanswered++;
    reply();
  }

  /**
   * Leaves the group after a disk failure. Earlier messages to peers stay valid. The server sends nothing more, so that another one soon becomes the
   * leader if this one was.
   */
  #becomeUnwritable(error: unknown): void {
    this.#options.log.fatal({ err: error, appliedIndex: this.state.index }, 'nuwa.log.unwritable');
    this.#leave('unwritable', messageOf(error));
  }

  /** Leaves the group for good, because this server's files are not those that the group knows under its name. */
  refuse(why: string): void {
    this.#options.log.fatal({ why }, 'nuwa.refused');
    this.#leave('refused', why);
  }

  #leave(down: DownReason, why: string): void {
    this.#downReason = down;
    this.#whyDown = why;
    this.#leaving.abort(down === 'refused' ? new RefusedByGroup(why) : undefined);
    this.#ticker.stop();
    void this.#links?.close();
    this.#loseAll();
  }

  #loseAll(): void {
    this.#waiting.loseAll();
    for (const answered of this.#replyCallbacks.splice(0)) answered(undefined);
    for (const ready of this.#readers.splice(0)) ready(false);
  }
}
