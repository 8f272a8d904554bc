import { assertInvariant } from '../../../base/assert.ts';
import { becomeFollower } from './following.ts';
import { Lease } from './lease.ts';
import { Progress } from './progress.ts';
import { hasMajority } from './quorum.ts';
import { beginHeartbeatRound } from './reads.ts';
import { sendAppends } from './sending.ts';
import type { LeaderState, Server } from './server.ts';
import { tickTransfer } from './transfer.ts';
import type { Entry, ServerId } from './types.ts';

/** How a Raft leader starts, keeps its leadership and adds entries (Ongaro's dissertation, sections 3.4, 3.5, 6.2). */

const NO_DATA = new Uint8Array(0);

/**
 * Appends an empty entry at once (sections 3.6.2 and 6.4, step 1), because a leader knows what is committed only after an entry of its own term is.
 * Entries are sent before they reach the leader's own disk (section 10.2.1); its copy counts towards a majority only once it is on disk.
 */
export function becomeLeader(server: Server): void {
  const { log } = server;
  assertInvariant(server.role === 'candidate', `${server.id} leads term ${server.term} out of ${server.role}`);
  server.role = 'leader';
  server.leader = server.id;
  server.election = undefined;
  server.leading = {
    progress: new Map(),
    firstIndex: log.lastIndex + 1,
    round: 0,
    heartbeatElapsedTicks: 0,
    lease: new Lease(),
    reads: [],
  };
  appendAndReplicate(server, [{ index: log.lastIndex + 1, term: server.term, kind: 'noop', timeMs: log.lastTimeMs, data: NO_DATA }]);
  syncProgressWithConfig(server);
}

/** Appends entries that this leader created, and sends them to the followers. */
export function appendAndReplicate(server: Server, entries: readonly Entry[]): void {
  server.append(entries);
  for (const [id, progress] of server.leading!.progress) sendAppends(server, id, progress);
}

export function propose(server: Server, timeMs: number, payloads: readonly Uint8Array[]): void {
  const { leading, log, out } = server;
  if (!leading || leading.transfer) {
    out.refused = leading ? `leadership goes to ${leading.transfer!.to}` : 'not the leader';
    return;
  }
  const firstIndex = log.lastIndex + 1;
  const time = Math.max(timeMs, log.lastTimeMs);
  const { term } = server;
  appendAndReplicate(
    server,
    payloads.map((data, i) => ({ index: firstIndex + i, term, kind: 'commands', timeMs: time, data })),
  );
  out.proposed = { firstIndex, term };
}

/** Replicates to the members of the latest configuration. A new member is first sent the end of the log; its refusal says which entries it has. */
export function syncProgressWithConfig(server: Server): void {
  const { progress } = server.leading!;
  const { members } = server.log.config;
  for (const id of progress.keys()) if (!members.some((member) => member.id === id)) progress.delete(id);
  for (const { id } of members) {
    if (id === server.id || progress.has(id)) continue;
    const added = new Progress(server.log.lastIndex, server.tick);
    progress.set(id, added);
    sendAppends(server, id, added);
  }
}

export function tickLeader(server: Server, leading: LeaderState, nowMs: number | undefined): void {
  if (!hasActiveMajority(server, leading)) {
    becomeFollower(server, server.term, undefined);
    return;
  }
  tickTransfer(server, leading);
  if (++leading.heartbeatElapsedTicks >= server.timing.heartbeatTicks) beginHeartbeatRound(server, leading, nowMs);
}

/** CheckQuorum (section 6.2): a leader steps down if it has not heard from a majority for an election timeout. */
function hasActiveMajority(server: Server, { progress }: LeaderState): boolean {
  return hasMajority(server.voters, (id) => id === server.id || server.isActive(progress.get(id)!));
}

/** The connection to a follower broke, so messages in transit are probably lost. Find out what it has before sending more. */
export function handleFollowerLost({ leading }: Server, peer: ServerId): void {
  const progress = leading?.progress.get(peer);
  if (progress?.state === 'replicate') progress.becomeProbe(progress.matchIndex + 1);
}
