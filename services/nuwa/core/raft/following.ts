import { assertInvariant } from '../../../base/assert.ts';
import { failPendingReads } from './reads.ts';
import type { Server } from './server.ts';
import type { Entry, RaftMessage, ServerId, SnapshotMetadata } from './types.ts';

/**
 * The follower's side of Raft's replication (Ongaro's dissertation, sections 3.5, 5.1 and 5.3): receives entries, or a snapshot if the leader no
 * longer has the entries. `round` numbers the leader's heartbeats; replies repeat it.
 *
 * Snapshots: the leader says which entry its snapshot ends with. If this log has that entry, it also has all earlier ones (log matching), so no fetch
 * is needed. If not, this log's entries from that index on contradict a committed one and are useless, and the snapshot includes all earlier entries,
 * so it may replace the whole log. Entries accepted during the fetch would be acknowledged and then discarded. So while `wantedSnapshot` is set
 * (until the snapshot is loaded or has failed), appends are answered, but their entries are ignored.
 */
export function handleAppend(server: Server, from: ServerId, message: RaftMessage & { kind: 'append' }): void {
  noteLeaderContact(server, from);
  if (server.wantedSnapshot !== undefined) {
    server.out.fetchSnapshot = { from, index: server.wantedSnapshot };
    accept(server, from, message.round, server.commitIndex);
    return;
  }
  const { log } = server;
  const { prevIndex, round } = message;
  // Committed entries are the same in every leader's log (leader completeness). Only later ones can differ.
  const committedCount = Math.min(Math.max(server.commitIndex - prevIndex, 0), message.entries.length);
  const agreedIndex = prevIndex + committedCount;
  if (agreedIndex < server.commitIndex) {
    accept(server, from, round, server.commitIndex);
    return;
  }
  if (committedCount === 0 && log.termAt(prevIndex) !== message.prevTerm) {
    refuse(server, from, message);
    return;
  }
  const appended = appendNew(server, message.entries, committedCount);
  const matchIndex = prevIndex + message.entries.length;
  server.commitIndex = Math.max(server.commitIndex, Math.min(message.commit, matchIndex));
  if (appended) acceptAfterWrite(server, from, round, matchIndex);
  else if (message.entries.length > 0 || round > server.answeredRound || matchIndex > server.answeredMatch)
    accept(server, from, round, matchIndex);
}

/** Keeps entries that are already here. Removes the first one that differs and all after it (section 3.5). @returns whether any entry is new */
function appendNew(server: Server, entries: readonly Entry[], committedCount: number): boolean {
  const { log } = server;
  for (let i = committedCount; i < entries.length; i++) {
    const { index, term } = entries[i]!;
    if (index <= log.lastIndex && log.termAt(index) === term) continue;
    if (index <= log.lastIndex) server.truncateFrom(index);
    server.append(i === 0 ? entries : entries.slice(i));
    return true;
  }
  return false;
}

/**
 * Confirms the entries that are already on disk, without waiting for a write. It does wait if the current term is not on disk yet: if a crash made
 * this server forget the term, an older leader could overwrite what was acknowledged.
 */
function accept(server: Server, to: ServerId, round: number, index: number): void {
  if (!server.hardStateWritten) {
    acceptAfterWrite(server, to, round, index);
    return;
  }
  const matchIndex = Math.min(index, server.disk.writtenIndex);
  server.answeredRound = Math.max(server.answeredRound, round);
  server.answeredMatch = Math.max(server.answeredMatch, matchIndex);
  server.send(to, { kind: 'appendReply', term: server.term, round, accepted: true, matchIndex });
}

function acceptAfterWrite(server: Server, to: ServerId, round: number, matchIndex: number): void {
  server.answeredMatch = Math.max(server.answeredMatch, matchIndex);
  server.sendAfterWrite(to, { kind: 'appendReply', term: server.term, round, accepted: true, matchIndex });
}

function refuse(server: Server, to: ServerId, { prevIndex, round }: RaftMessage & { kind: 'append' }): void {
  const { log, term } = server;
  const reply = { kind: 'appendReply', term, round, accepted: false, matchIndex: prevIndex } as const;
  const conflictTerm = log.termAt(prevIndex);
  if (conflictTerm === undefined) server.send(to, { ...reply, conflictIndex: log.lastIndex + 1 });
  else server.send(to, { ...reply, conflictIndex: Math.max(log.firstIndexOfTermAt(prevIndex), server.commitIndex + 1), conflictTerm });
}

export function handleSnapshot(server: Server, from: ServerId, message: RaftMessage & { kind: 'snapshot' }): void {
  noteLeaderContact(server, from);
  const { log } = server;
  const { index, round } = message;
  const hasLastEntry = index <= log.lastIndex && log.termAt(index) === message.indexTerm;
  if (hasLastEntry) server.commitIndex = Math.max(server.commitIndex, index);
  if (index > server.commitIndex) {
    // A new leader may offer an older snapshot. That one is enough, because this log lacks its last entry too.
    server.wantedSnapshot = Math.min(server.wantedSnapshot ?? index, index);
    server.out.fetchSnapshot = { from, index };
  }
  accept(server, from, round, server.commitIndex);
}

export function handleSnapshotLoaded(server: Server, snapshot: SnapshotMetadata): void {
  assertInvariant(server.wantedSnapshot !== undefined, `an unrequested snapshot of ${snapshot.index} was loaded`);
  assertInvariant(
    snapshot.index >= server.wantedSnapshot,
    `a snapshot of ${snapshot.index} was loaded for one of ${server.wantedSnapshot}`,
  );
  assertInvariant(server.role !== 'leader', `a leader loads a snapshot of ${snapshot.index}`);
  server.wantedSnapshot = undefined;
  server.resetLog(snapshot);
  if (server.role === 'follower' && server.leader !== undefined) accept(server, server.leader, server.answeredRound, snapshot.index);
}

export function becomeFollower(server: Server, term: number, leader: ServerId | undefined): void {
  if (term > server.term || leader !== server.leader) server.answeredRound = server.answeredMatch = 0;
  if (term > server.term) server.setTerm(term, undefined);
  if (server.leading) {
    failPendingReads(server);
    server.leading = undefined;
    server.randomizeElectionTimer();
  }
  server.role = 'follower';
  server.election = undefined;
  server.leader = leader;
}

/** Called for each message from the leader of this term. */
function noteLeaderContact(server: Server, leader: ServerId): void {
  assertInvariant(server.role !== 'leader', `${leader} leads in term ${server.term}, and so does ${server.id}`);
  if (server.role !== 'follower' || server.leader !== leader) becomeFollower(server, server.term, leader);
  server.restartElectionTimer();
}
