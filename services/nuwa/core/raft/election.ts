import { becomeFollower } from './following.ts';
import { becomeLeader } from './leading.ts';
import { usesLeases } from './lease.ts';
import { hasMajority } from './quorum.ts';
import type { Server } from './server.ts';
import type { RaftMessage, ServerId } from './types.ts';

/**
 * Raft's leader election (Ongaro's dissertation, sections 3.4, 3.6.1, 4.2.3 and 9.6).
 *
 * A server that hears from no leader first asks whether it would be elected (pre-vote, 9.6). So a server that was partitioned or cannot win never
 * raises the terms of the others. Servers that heard from a leader within the minimum election timeout refuse both pre-votes and votes (4.2.3). So a
 * live leader is not deposed by a server that merely lost contact with it, such as a removed one. Only a leadership transfer overrides this
 * (`force`). In return, a leader that loses contact with a majority steps down (6.2, checkQuorum), so that nobody waits for a leader without
 * followers.
 *
 * A broken connection is stronger evidence than silence (`handlePeerLost`): a follower that loses its leader this way stops refusing votes, and
 * campaigns after a short random delay. The pre-vote keeps this safe: if the others still hear from the leader, they refuse and nothing happens.
 */

/** Followers that lost the connection to their leader campaign within this fraction of an election timeout, at random times to avoid split votes. */
const LOST_LEADER_FRACTION = 1 / 4;

function shortRandomDelayTicks(server: Server): number {
  return 1 + server.random.int(Math.max(2, Math.floor(server.timing.electionTicks * LOST_LEADER_FRACTION)));
}

/** Starts an election after the election timeout. A server that may not be a candidate only forgets its leader, so that it can vote. */
export function tickElection(server: Server): void {
  if (server.tick - server.timerStartTick < server.timeoutTicks) return;
  if (server.mayCampaign) {
    becomePreCandidate(server);
    return;
  }
  becomeFollower(server, server.term, undefined);
  server.randomizeElectionTimer();
}

export function handlePeerLost(server: Server, peer: ServerId): void {
  if (server.role !== 'follower' || server.leader !== peer || usesLeases(server)) return;
  server.leader = undefined;
  campaignSoon(server, shortRandomDelayTicks(server));
}

function campaignSoon(server: Server, ticks: number): void {
  if (server.timerStartTick + server.timeoutTicks - server.tick > ticks) server.campaignAfter(ticks);
}

/** Starts a pre-vote (section 9.6). The term does not change and nothing is written, because a pre-vote is not binding. */
export function becomePreCandidate(server: Server): void {
  server.role = 'preCandidate';
  server.leader = undefined;
  server.election = { votes: new Map([[server.id, true]]) };
  server.randomizeElectionTimer();
  requestVotes(server, { pre: true, force: false });
  maybeWin(server);
}

/**
 * Asks for votes in a new term (section 3.4). `force`: the leader is handing over to this server (section 3.10).
 *
 * Our own vote counts only once it is on disk. The vote requests also wait until the log that they refer to is on disk. Otherwise a crash could lose
 * its last entries, and votes given for a long log would elect a server with a shorter one.
 */
export function becomeCandidate(server: Server, force: boolean): void {
  server.setTerm(server.term + 1, server.id);
  server.role = 'candidate';
  server.leader = undefined;
  server.election = { votes: new Map(), ownVoteSeq: server.disk.issuedSeq + 1 };
  server.randomizeElectionTimer();
  requestVotes(server, { pre: false, force });
}

/** Starts an election at once, because the leader is transferring its leadership to this server. */
export function handleTimeoutNow(server: Server, from: ServerId): void {
  if (server.role === 'follower' && server.leader === from && server.mayCampaign) becomeCandidate(server, true);
}

function requestVotes(server: Server, { pre, force }: { pre: boolean; force: boolean }): void {
  const { lastIndex, lastTerm } = server.log;
  const message: RaftMessage = { kind: 'vote', term: pre ? server.term + 1 : server.term, pre, force, lastIndex, lastTerm };
  for (const voter of server.voters) {
    if (voter === server.id) continue;
    if (pre) server.send(voter, message);
    else server.sendAfterWrite(voter, message);
  }
}

/**
 * Votes go to any candidate, even one outside this server's configuration, which may be outdated (section 4.1). A server gives at most one vote per
 * term, only to a log that is at least as up to date as its own (section 3.6.1), and none within an election timeout after hearing from a leader
 * (section 4.2.3). In that last case it does not even adopt the term.
 */
export function handleVote(server: Server, from: ServerId, message: RaftMessage & { kind: 'vote' }): void {
  const { pre, term } = message;
  if (!message.force && followsLiveLeader(server)) {
    if (pre) server.send(from, { kind: 'voteReply', term: server.term, pre, granted: false });
    return;
  }
  if (term > server.term && !pre) becomeFollower(server, term, undefined);
  const canVoteForSender = server.leader === undefined && (server.vote === undefined || server.vote === from);
  if (!(term > server.term || (term === server.term && canVoteForSender)) || !isUpToDate(server, message)) {
    server.send(from, { kind: 'voteReply', term: server.term, pre, granted: false });
    return;
  }
  if (pre) {
    server.send(from, { kind: 'voteReply', term, pre, granted: true });
    // This server is about to campaign too. Two candidates at once may split the vote, so let the other one try first.
    if (server.role === 'follower' && server.leader === undefined) deferCampaign(server);
    return;
  }
  if (server.vote === undefined) server.setTerm(term, from);
  server.randomizeElectionTimer();
  server.sendAfterWrite(from, { kind: 'voteReply', term, pre, granted: true });
}

function deferCampaign(server: Server): void {
  const ticks = shortRandomDelayTicks(server);
  if (server.timerStartTick + server.timeoutTicks - server.tick < ticks) server.campaignAfter(ticks);
}

/** Whether this server has heard from a leader recently. Always true for the leader itself, which steps down if it loses its majority. */
function followsLiveLeader(server: Server): boolean {
  if (server.role === 'leader') return true;
  // With leases, a server may have acknowledged a leader just before it was restarted.
  if (usesLeases(server) && server.tick < server.timing.electionTicks) return true;
  return server.leader !== undefined && server.tick - server.timerStartTick < server.timing.electionTicks;
}

function isUpToDate({ log }: Server, { lastIndex, lastTerm }: { lastIndex: number; lastTerm: number }): boolean {
  return lastTerm > log.lastTerm || (lastTerm === log.lastTerm && lastIndex >= log.lastIndex);
}

export function handleVoteReply(server: Server, from: ServerId, reply: RaftMessage & { kind: 'voteReply' }): void {
  const { election, role } = server;
  if (!election || reply.pre !== (role === 'preCandidate')) return;
  // A granted pre-vote has the next term. A refused one has the term of the refusing server, which may be older.
  if (reply.granted && reply.term !== server.term + (reply.pre ? 1 : 0)) return;
  if (reply.granted || !election.votes.has(from)) election.votes.set(from, reply.granted);
  maybeWin(server);
  // After a refusal, campaign again after a short random delay. A server that refuses a pre-vote heard from the leader slightly later than we did, so
  // it will soon time out too. A refused vote means that there is a rival candidate, and both may fail: the one with the shorter delay tries again
  // first. The delay is long enough for votes in transit to arrive and decide the election after all.
  if (!reply.granted && server.election === election) campaignSoon(server, shortRandomDelayTicks(server) + 1);
}

/** Counts our own vote when it is on disk. */
export function countOwnVote(server: Server): void {
  const { election } = server;
  if (election?.ownVoteSeq === undefined || election.ownVoteSeq > server.disk.writtenSeq) return;
  election.votes.set(server.id, true);
  maybeWin(server);
}

function maybeWin(server: Server): void {
  const { votes } = server.election!;
  if (hasMajority(server.voters, (id) => votes.get(id) === true)) {
    if (server.role === 'preCandidate') becomeCandidate(server, false);
    else becomeLeader(server);
  } else if (!hasMajority(server.voters, (id) => votes.get(id) !== false)) {
    becomeFollower(server, server.term, undefined);
  }
}
