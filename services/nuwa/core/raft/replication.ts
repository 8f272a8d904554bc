import { finishRemoval } from './membership.ts';
import { reachedByMajority } from './quorum.ts';
import { acknowledgeRound, indexEarlyReads } from './reads.ts';
import { sendAppends, sendCommitIndex } from './sending.ts';
import type { Server } from './server.ts';
import { maybeHandOver } from './transfer.ts';
import type { RaftMessage, ServerId } from './types.ts';

/** How a Raft leader handles the replies to its appends, and when it commits an entry. Section numbers refer to Ongaro's Raft dissertation. */

export function handleAppendReply(server: Server, from: ServerId, reply: RaftMessage & { kind: 'appendReply' }): void {
  const { leading } = server;
  const progress = leading?.progress.get(from);
  if (!leading || !progress) return;
  progress.heardTick = server.tick;
  if (reply.accepted) {
    const advanced = progress.accepted(reply.matchIndex);
    if (progress.state === 'probe' || (progress.state === 'snapshot' && progress.matchIndex >= server.log.baseIndex)) {
      progress.becomeReplicate();
    }
    if (advanced && reply.matchIndex > server.commitIndex) advanceCommit(server);
    // If the commit was this server's own removal, it no longer leads.
    if (server.leading !== leading) return;
    sendAppends(server, from, progress);
    sendCommitIndex(server, from, progress);
    if (advanced) maybeHandOver(server, leading);
  } else if (progress.isRefusalNew(reply.matchIndex)) {
    progress.becomeProbe(nextAfterRefusal(server, reply));
    sendAppends(server, from, progress);
  }
  acknowledgeRound(server, leading, progress, reply.round);
}

/**
 * Determines the next index to try (end of section 3.5). A refusal has the follower's term at `prevIndex` and the index where that term starts.
 * If our log has that term, the logs can agree at most up to its end. If not, none of the follower's entries of that term is valid. So there is
 * one refusal per differing term, not one per entry.
 */
function nextAfterRefusal({ log }: Server, reply: RaftMessage & { kind: 'appendReply' }): number {
  const refused = reply.matchIndex;
  const conflictIndex = Math.min(reply.conflictIndex ?? refused, refused);
  if (reply.conflictTerm === undefined) return conflictIndex;
  const last = log.lastIndexUpToTerm(reply.conflictTerm, refused - 1);
  return log.termAt(last) === reply.conflictTerm ? last + 1 : conflictIndex;
}

/**
 * An entry is committed when a majority has it on disk and it is of the current term. Older entries are committed along with it, never by
 * counting copies (section 3.6.2, figure 3.7: even if a majority has an entry of an older term, a later leader may still replace it).
 */
export function advanceCommit(server: Server): void {
  const { leading } = server;
  if (!leading) return;
  const index = reachedByMajority(server.voters, (id) =>
    id === server.id ? server.disk.writtenIndex : leading.progress.get(id)!.matchIndex,
  );
  if (index <= server.commitIndex || index < leading.firstIndex) return;
  server.commitIndex = index;
  for (const [id, progress] of leading.progress) sendCommitIndex(server, id, progress);
  indexEarlyReads(server, leading);
  finishRemoval(server, leading);
}
