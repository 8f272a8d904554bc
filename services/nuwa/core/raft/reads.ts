import { renewLease, usesLeases } from './lease.ts';
import type { Progress } from './progress.ts';
import { hasMajority } from './quorum.ts';
import { sendHeartbeat } from './sending.ts';
import type { LeaderState, Server } from './server.ts';
import type { RaftEvent, ServerId } from './types.ts';

/**
 * Linearizable reads without writing to the log (Raft dissertation, section 6.4). A read must see every change that was acknowledged before it
 * started. The leader knows all of these, up to its commit index, if
 * 1. an entry of its own term is committed, because before that it may not know what its predecessors committed; and
 * 2. it was still the leader when the read started. A majority confirms this by answering a later heartbeat. Heartbeats have a round number, which
 *    the answers repeat. One round confirms all reads that came before it. Reads that arrive during a round wait for the next one.
 *
 * A read from a follower already brings one confirmation: the follower sent its request after the read started, while it was still in this leader's
 * term. If another leader had committed anything before the read started, a majority without these two servers would have moved to a newer term. If
 * the two are themselves a majority, as in a group of three, that is impossible, so the answer needs no round.
 */
export interface PendingRead {
  readonly id: number;
  readonly from: ServerId | undefined;
  /** The follower whose request itself confirms that it still follows this leader. */
  readonly confirmedBy: ServerId | undefined;
  /** The index that the reader must have applied; -1 until an entry of the leader's term is committed. */
  index: number;
  /** The heartbeat round that will confirm this read; Infinity if none has started since it arrived. */
  round: number;
}

const NO_INDEX = -1;
const NO_ROUND = Number.POSITIVE_INFINITY;

export function handleRead(server: Server, { id, from, term, nowMs }: RaftEvent & { kind: 'read' }): void {
  const { leading } = server;
  if (!leading || (term !== undefined && term > server.term)) {
    server.out.readsLost.push({ id, from });
    return;
  }
  const confirmedBy = term === server.term ? from : undefined;
  const index = server.commitIndex >= leading.firstIndex ? server.commitIndex : NO_INDEX;
  const read: PendingRead = { id, from, confirmedBy, index, round: NO_ROUND };
  const leased = nowMs !== undefined && leading.lease.holds(nowMs);
  if (index !== NO_INDEX && (leased || isConfirmed(server, leading, read))) {
    server.out.readable.push({ id, index, from });
    return;
  }
  const roundInFlight = leading.reads.some(({ round }) => round !== NO_ROUND);
  leading.reads.push(read);
  if (index !== NO_INDEX && !roundInFlight) beginHeartbeatRound(server, leading, nowMs);
}

function isConfirmed(server: Server, { progress }: LeaderState, { confirmedBy, round }: PendingRead): boolean {
  return hasMajority(server.voters, (id) => id === server.id || id === confirmedBy || progress.get(id)!.ackedRound >= round);
}

/** Sends heartbeats to all members. This round confirms every read that has arrived so far. */
export function beginHeartbeatRound(server: Server, leading: LeaderState, nowMs?: number): void {
  leading.heartbeatElapsedTicks = 0;
  leading.round++;
  if (nowMs !== undefined && usesLeases(server)) leading.lease.onRoundStarted(leading.round, nowMs);
  for (const read of leading.reads) if (read.round === NO_ROUND) read.round = leading.round;
  for (const [id, progress] of leading.progress) sendHeartbeat(server, id, progress);
}

export function acknowledgeRound(server: Server, leading: LeaderState, progress: Progress, round: number): void {
  if (round <= progress.ackedRound) return;
  progress.ackedRound = round;
  renewLease(server, leading);
  answerConfirmed(server, leading);
}

/** Assigns the read index to reads that arrived before the first entry of this term was committed. */
export function indexEarlyReads(server: Server, leading: LeaderState): void {
  let any = false;
  for (const read of leading.reads) {
    if (read.index !== NO_INDEX) continue;
    read.index = server.commitIndex;
    any = true;
  }
  if (any) answerConfirmed(server, leading);
}

function answerConfirmed(server: Server, leading: LeaderState): void {
  if (leading.reads.length === 0) return;
  const waiting: PendingRead[] = [];
  for (const read of leading.reads) {
    if (read.index === NO_INDEX || !isConfirmed(server, leading, read)) waiting.push(read);
    else server.out.readable.push({ id: read.id, index: read.index, from: read.from });
  }
  leading.reads = waiting;
  const roundInFlight = waiting.some(({ round }) => round !== NO_ROUND);
  if (waiting.length > 0 && waiting[0]!.index !== NO_INDEX && !roundInFlight) beginHeartbeatRound(server, leading);
}

export function failPendingReads(server: Server): void {
  for (const { id, from } of server.leading!.reads) server.out.readsLost.push({ id, from });
}
