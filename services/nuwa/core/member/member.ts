import { assertNever } from '../../../base/assert.ts';
import type { NuwaEvent } from '../../contract.ts';
import { Raft } from '../raft/raft.ts';
import type { Entry, RaftEffects, RaftEvent, ServerId, SnapshotMetadata } from '../raft/types.ts';
import type { Command } from '../tree/command.ts';
import type { EventRing } from '../tree/event-ring.ts';
import type { TreeState } from '../tree/state.ts';
import { AdminRequests } from './admin-requests.ts';
import { decodeBatch, decodeHead } from './batch.ts';
import { type PendingBatch, PendingChanges } from './changes.ts';
import { mergeDiskWrites, newEffects } from './effects.ts';
import { LeaderDuties } from './leader-duties.ts';
import { type PeerRead, PeerReads } from './peer-reads.ts';
import { type ConfirmedRead, PendingReads, type ReadIndexRequest } from './reads.ts';
import {
  ASKS_PER_BOOT_UNIT,
  HELD_TIMEOUTS,
  MEMBER_LIMITS,
  MEMBER_RING,
  MEMBER_TIMING,
  type MemberOptions,
  REAP_TICKS,
  RESTED_TICKS_MAX,
  SENT_TIMEOUTS,
  SESSION_TICKS,
  TICK_MS,
} from './settings.ts';
import { MemberTree } from './tree.ts';
import type { MemberEffects, MemberEvent, MemberStatus, Now, PeerMessage, WaitId } from './types.ts';

export { MEMBER_TIMING, type MemberOptions, TICK_MS } from './settings.ts';

const NO_COMMANDS: readonly Command[] = [];

/**
 * One Nuwa server as a pure state machine. `step` combines Raft, the tree, session expiry, and pending changes and reads, and returns the effects.
 * Changes and reads both need the leader, so they are *held* until one is known. A follower then forwards its changes, and *asks* the leader for the
 * log index that it must have applied before it may read (Raft's ReadIndex). A request whose result is unknown is reported as *lost*.
 */
export class Member {
  readonly id: ServerId;
  readonly #raft: Raft;
  readonly #tree: MemberTree;
  readonly #changes: PendingChanges;
  readonly #reads = new PendingReads();
  readonly #adminRequests = new AdminRequests();
  readonly #electionTicks: number;
  /** Session expiry and node cleanup. Set exactly while this server is the leader. */
  #duties: LeaderDuties | undefined;
  #leader: ServerId | undefined;
  #leaderTerm = 0;
  #tick = 0;
  #nextAskId: number;
  /** Id of the server's next own command. Negative, because ids of clients' commands are positive. */
  #nextOwnId = -1;
  #keepAlives: { id: WaitId; session: string }[] = [];
  #touched = new Set<string>();
  readonly #peerReads = new PeerReads();
  /** The latest forwarded batch of each origin (a server and its boot) in this term. The leader uses it to ignore duplicates. */
  readonly #forwarded = new Map<string, number>();
  /** Number of expired sessions that this server closed as the leader. */
  sessionsExpired = 0;
  #effects = newEffects();
  #now: Now = { monotonicMs: 0, wallMs: 0 };

  constructor(options: MemberOptions) {
    const { id, boot, stored, loaded, random, timing = MEMBER_TIMING, limits = MEMBER_LIMITS, ring = MEMBER_RING } = options;
    this.id = id;
    this.#raft = new Raft({ id, stored, timing, limits, random });
    this.#tree = new MemberTree(ring, loaded.state, loaded.events);
    this.#changes = new PendingChanges(`${id}#${boot}`);
    this.#electionTicks = timing.electionTicks;
    this.#nextAskId = boot * ASKS_PER_BOOT_UNIT + 1;
  }

  get state(): TreeState {
    return this.#tree.state;
  }

  get events(): EventRing {
    return this.#tree.events;
  }

  get leader(): ServerId | undefined {
    return this.#raft.leader;
  }

  status(): MemberStatus {
    return { ...this.#raft.status(), appliedIndex: this.state.index, sessions: this.state.sessions.size };
  }

  step(event: MemberEvent, now: Now): MemberEffects {
    const effects = newEffects();
    this.#effects = effects;
    this.#now = now;
    this.#handle(event);
    this.#maybeLeaderChanged();
    if (this.#leader !== undefined) this.#sendHeld();
    this.#releaseReads();
    return effects;
  }

  #handle(event: MemberEvent): void {
    switch (event.kind) {
      case 'tick':
        return this.#handleTick();
      case 'receive':
        return this.#handleMessage(event.from, event.message);
      case 'submit':
        return this.#changes.add(event.firstId, event.commands, this.#tick);
      case 'read':
        return this.#reads.hold({ reads: event.ids, keepAlives: [], sinceTick: this.#tick });
      case 'keepAlive':
        // Keep-alives wait for the next tick and share one request to the leader. They are not urgent, and there may be thousands.
        this.#keepAlives.push({ id: event.id, session: event.session });
        return;
      case 'touch':
        for (const session of event.sessions) this.#touched.add(session);
        return;
      case 'snapshotLoaded':
        return this.#handleSnapshot(event.mark, event.state, event.events);
      case 'peerLost':
        this.#stepRaft(event);
        if (event.peer === this.#leader) this.#loseSent();
        return;
      case 'changeMembers':
        return this.#handleChangeMembers(
          event.id,
          this.#stepRaft({ kind: 'changeMembers', timeMs: this.#now.wallMs, change: event.change }),
        );
      case 'transfer':
        return this.#handleTransfer(event.id, event.to);
      case 'written':
      case 'compacted':
      case 'snapshotFailed':
      case 'campaign':
        this.#stepRaft(event);
        return;
      default:
        assertNever(event);
    }
  }

  // ---- time ----

  #handleTick(): void {
    this.#tick++;
    this.#stepRaft({ kind: 'tick', nowMs: this.#now.monotonicMs });
    if (this.#keepAlives.length > 0) {
      this.#reads.hold({ reads: [], keepAlives: this.#keepAlives, sinceTick: this.#tick });
      this.#keepAlives = [];
    }
    if (this.#tick % SESSION_TICKS === 0) {
      this.#reportTouched();
      if (this.#duties) this.#propose(this.#duties.dueSessions(this.state, this.#now, RESTED_TICKS_MAX * TICK_MS));
    }
    if (this.#duties && this.#tick % REAP_TICKS === 0) this.#propose(this.#duties.dueNodes(this.state, this.#now));
    this.#expireRequests();
  }

  #reportTouched(): void {
    if (this.#touched.size === 0) return;
    const sessions = [...this.#touched];
    if (this.#duties) this.#duties.touch(this.state, sessions, this.#now);
    else if (this.#leader !== undefined) this.#send(this.#leader, { kind: 'touched', sessions });
    else return; // no leader: keep them for the next one
    this.#touched.clear();
  }

  /** Submits the leader's own commands, which expire sessions and remove nodes. */
  #propose(commands: readonly Command[]): void {
    if (commands.length === 0) return;
    // The server's own commands have negative ids, one each; nobody waits for them individually.
    this.#nextOwnId -= commands.length;
    this.#changes.add(this.#nextOwnId, commands, this.#tick);
  }

  #expireRequests(): void {
    const held = this.#tick - HELD_TIMEOUTS * this.#electionTicks;
    const sent = this.#tick - SENT_TIMEOUTS * this.#electionTicks;
    // The leader's own proposals are in its log, so it learns their result as long as it leads.
    for (const batch of this.#changes.removeAll(
      ({ sentTo, sinceTick }) => sinceTick < (sentTo === undefined ? held : sent) && sentTo !== this.id,
    ))
      this.#reportLost(batch);
    for (const ask of this.#reads.takeOlder(held)) this.#loseReads(ask);
    this.#adminRequests.giveUpBefore(held, this.#effects);
  }

  // ---- changes ----

  /** Sends held changes and reads to the current leader. */
  #sendHeld(): void {
    if (this.#changes.anyHeld) {
      const held = this.#changes.held();
      if (this.#duties) this.#proposeHeld(held);
      else {
        for (const batch of held) {
          this.#send(this.#leader!, {
            kind: 'forward',
            term: this.#leaderTerm,
            batchId: batch.firstId,
            batch: this.#changes.encode(batch),
          });
          this.#changes.markSent(batch, this.#leader!, this.#tick);
        }
      }
    }
    if (this.#reads.anyHeld) for (const ask of this.#reads.takeHeld()) this.#requestReadIndex(ask);
  }

  #proposeHeld(held: readonly PendingBatch[]): void {
    const payloads = held.map((batch) => this.#changes.encode(batch));
    for (const batch of held) this.#changes.markSent(batch, this.id, this.#tick);
    const { refused } = this.#stepRaft({ kind: 'propose', timeMs: this.#now.wallMs, payloads });
    // If Raft refuses, this server is transferring its leadership or has lost it. The changes have certainly not happened, so keep them for the next
    // leader.
    if (refused === undefined) return;
    for (const { firstId, commands } of held) {
      if (this.#changes.remove(firstId) === undefined) continue;
      if (firstId < 0) this.#duties?.onCommandsEnded(commands);
      else this.#changes.add(firstId, commands, this.#tick);
    }
  }

  #reportLost({ firstId, commands }: PendingBatch): void {
    if (firstId < 0) return this.#duties?.onCommandsEnded(commands);
    for (let i = 0; i < commands.length; i++) this.#effects.lost.push(firstId + i);
  }

  #apply(entries: readonly Entry[]): void {
    const { replies, events } = this.#effects;
    for (const entry of entries) {
      if (entry.kind !== 'commands') {
        this.#tree.apply(entry, NO_COMMANDS, events);
        continue;
      }
      const ownBatch = this.#changes.take(entry.data);
      const commands = ownBatch?.commands ?? decodeBatch(entry.data).commands;
      const applied = this.#tree.apply(entry, commands, events);
      if (ownBatch && ownBatch.firstId >= 0)
        for (let i = 0; i < applied.length; i++) replies.push({ id: ownBatch.firstId + i, reply: applied[i]!.reply });
      const duties = this.#duties;
      if (!duties) continue;
      for (const command of commands) duties.onApplied(this.state, command, this.#now);
      if (!ownBatch || ownBatch.firstId >= 0) continue;
      duties.onCommandsEnded(commands);
      if (commands[0]!.kind === 'closeSession') this.sessionsExpired += commands.length;
    }
    this.#adminRequests.onApplied(this.state.index, this.#effects);
  }

  // ---- reads ----

  #requestReadIndex(ask: ReadIndexRequest): void {
    const askId = this.#nextAskId++;
    this.#reads.markAsked(askId, ask);
    const sessions = ask.keepAlives.map(({ session }) => session);
    if (!this.#duties) return this.#send(this.#leader!, { kind: 'ask', term: this.#leaderTerm, askId, sessions });
    // Renew the sessions before the leadership is confirmed. If another leader is elected later, it gives every session its full TTL after that.
    this.#duties.touch(this.state, sessions, this.#now);
    this.#stepRaft({ kind: 'read', id: askId, nowMs: this.#now.monotonicMs });
  }

  #releaseReads(): void {
    for (const confirmed of this.#reads.takeReady(this.state.index)) this.#release(confirmed);
    for (const { ask, index } of this.#peerReads.takeReady(this.state.index)) this.#answerPeerRead(ask, index);
  }

  #release({ ask, endedSessions: gone }: ConfirmedRead): void {
    for (const id of ask.reads) this.#effects.readable.push(id);
    for (const { id, session } of ask.keepAlives) {
      // This server may no longer be the leader. That is safe, because `#requestReadIndex` renewed the session while it certainly was.
      const lives = gone
        ? !gone.includes(session)
        : (this.#duties?.renew(this.state, session, this.#now) ?? this.state.sessions.has(session));
      this.#effects.alive.push({ id, lives });
    }
  }

  #loseReads({ reads, keepAlives }: ReadIndexRequest): void {
    for (const id of reads) this.#effects.lost.push(id);
    for (const { id } of keepAlives) this.#effects.lost.push(id);
  }

  #answerPeerRead({ from, askId, sessions }: PeerRead, index: number): void {
    const gone = sessions.filter((session) => !this.#duties?.renew(this.state, session, this.#now));
    this.#send(from, { kind: 'answer', askId, index, gone });
  }

  // ---- peer messages ----

  #handleMessage(from: ServerId, message: PeerMessage): void {
    switch (message.kind) {
      case 'raft':
        this.#stepRaft({ kind: 'receive', from, message: message.message });
        return;
      case 'forward':
        return this.#handleForward(from, message.term, message.batchId, message.batch);
      case 'refused': {
        const batch = this.#changes.remove(message.batchId);
        if (batch) this.#reportLost(batch);
        return;
      }
      case 'ask':
        return this.#handlePeerRead({ from, askId: message.askId, sessions: message.sessions }, message.term);
      case 'answer':
        return this.#reads.recordAnswer(message.askId, message.index, message.gone);
      case 'noAnswer':
        return this.#reads.requeue(message.askId);
      case 'touched':
        return this.#duties?.touch(this.state, message.sessions, this.#now);
      default:
        assertNever(message);
    }
  }

  #handleForward(from: ServerId, term: number, batchId: number, batch: Uint8Array): void {
    if (!this.#duties || term !== this.#raft.term) return this.#send(from, { kind: 'refused', batchId });
    const { origin } = decodeHead(batch);
    const lastBatchId = this.#forwarded.get(origin) ?? 0;
    // A duplicate or reordered batch. The sender learns the result from the log or by a timeout.
    if (batchId <= lastBatchId) return;
    const { refused } = this.#stepRaft({ kind: 'propose', timeMs: this.#now.wallMs, payloads: [batch] });
    if (refused !== undefined) return this.#send(from, { kind: 'refused', batchId });
    this.#forwarded.set(origin, batchId);
  }

  #handlePeerRead(ask: PeerRead, term: number): void {
    if (!this.#duties || term !== this.#raft.term) return this.#send(ask.from, { kind: 'noAnswer', askId: ask.askId });
    this.#duties.touch(this.state, ask.sessions, this.#now);
    const id = this.#nextAskId++;
    this.#peerReads.add(id, ask);
    this.#stepRaft({ kind: 'read', id, from: ask.from, term, nowMs: this.#now.monotonicMs });
  }

  #handleSnapshot(snapshotMark: SnapshotMetadata, state: TreeState, events: readonly NuwaEvent[]): void {
    const missing = this.#tree.replace(state, events);
    if (missing) this.#effects.events.push(...missing);
    else this.#effects.eventsMissed = true;
    this.#stepRaft({ kind: 'snapshotLoaded', mark: snapshotMark });
    // The snapshot may include this server's pending changes, but not their replies, so report them as lost.
    this.#loseSent();
  }

  // ---- the group ----

  #handleChangeMembers(id: WaitId, raftEffects: RaftEffects): void {
    if (raftEffects.refused !== undefined) this.#effects.done.push({ id, problem: raftEffects.refused });
    else this.#adminRequests.trackChange(id, raftEffects.proposed!.firstIndex);
  }

  #handleTransfer(id: WaitId, to: ServerId): void {
    if (to === this.id && this.#duties) return void this.#effects.done.push({ id });
    const { refused } = this.#stepRaft({ kind: 'transfer', to });
    if (refused !== undefined) this.#effects.done.push({ id, problem: refused });
    else this.#adminRequests.trackTransfer(id, to, this.#tick);
  }

  // ---- Raft ----

  #stepRaft(event: RaftEvent): RaftEffects {
    const raftEffects = this.#raft.step(event);
    const effects = this.#effects;
    if (raftEffects.write) effects.write = mergeDiskWrites(effects.write, raftEffects.write);
    for (const { to, message } of raftEffects.messages) effects.messages.push({ to, message: { kind: 'raft', message } });
    for (const { to, message } of raftEffects.afterWrite) effects.afterWrite.push({ to, message: { kind: 'raft', message } });
    if (raftEffects.fetchSnapshot) effects.fetchSnapshot = raftEffects.fetchSnapshot;
    if (raftEffects.committed.length > 0) this.#apply(raftEffects.committed);
    for (const { id, index } of raftEffects.readable)
      if (!this.#peerReads.confirmed(id, index)) this.#reads.recordAnswer(id, index, undefined);
    for (const { id } of raftEffects.readsLost) {
      const ask = this.#peerReads.unconfirmed(id);
      if (ask) this.#send(ask.from, { kind: 'noAnswer', askId: ask.askId });
      else this.#reads.requeue(id);
    }
    return raftEffects;
  }

  #maybeLeaderChanged(): void {
    const { leader, term } = this.#raft;
    if (leader === this.#leader && (leader === undefined || term === this.#leaderTerm)) return;
    this.#effects.leaderChanged = true;
    this.#loseSent();
    for (const { from, askId } of this.#peerReads.takeAll()) this.#send(from, { kind: 'noAnswer', askId });
    this.#forwarded.clear();
    this.#leader = leader;
    this.#leaderTerm = term;
    this.#duties = leader === this.id ? new LeaderDuties() : undefined;
    this.#adminRequests.leaderChanged(leader, this.#effects);
  }

  #loseSent(): void {
    // Drop the leader's own commands; the next leader determines by itself what is due.
    for (const batch of this.#changes.removeAll(({ sentTo, firstId }) => sentTo !== undefined || firstId < 0)) this.#reportLost(batch);
    this.#reads.holdAllAsked();
  }

  #send(to: ServerId, message: PeerMessage): void {
    this.#effects.messages.push({ to, message });
  }
}
