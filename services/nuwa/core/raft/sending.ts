import type { Progress } from './progress.ts';
import type { Server } from './server.ts';
import type { RaftMessage, ServerId } from './types.ts';

/**
 * What a Raft leader sends to each member (Ongaro's dissertation, sections 3.5, 5.3 and 10.2.1). `Progress` is its record of that member's log.
 * `log.mark` is the last entry that the snapshot covers. `round` numbers the leader's heartbeat rounds, which confirm reads.
 */

/** Sends missing entries, as far as the limit of unanswered appends allows. */
export function sendAppends(server: Server, to: ServerId, progress: Progress): void {
  const { log, limits } = server;
  while (progress.nextIndex <= log.lastIndex && progress.maySend(limits.inflightMax)) {
    if (progress.nextIndex <= log.baseIndex) {
      progress.becomeSnapshot();
      sendHeartbeat(server, to, progress);
      return;
    }
    const first = progress.nextIndex;
    const entries = log.sliceOfBytes(first, limits.appendBytesMax);
    sendAppend(server, to, progress, first - 1, entries);
    progress.markSent(first - 1 + entries.length);
  }
}

/** Sends an empty append. It asserts leadership and carries the commit index, and its `prevIndex` checks that earlier appends arrived. */
export function sendHeartbeat(server: Server, to: ServerId, progress: Progress): void {
  const { log, term } = server;
  if (progress.state !== 'snapshot' && progress.nextIndex <= log.baseIndex) progress.becomeSnapshot();
  if (progress.state === 'snapshot') {
    const { index, term: indexTerm } = log.mark;
    server.send(to, { kind: 'snapshot', term, index, indexTerm, round: server.leading!.round });
  } else sendAppend(server, to, progress, progress.nextIndex - 1, []);
}

function sendAppend(
  server: Server,
  to: ServerId,
  progress: Progress,
  prevIndex: number,
  entries: (RaftMessage & { kind: 'append' })['entries'],
): void {
  const { term, log, commitIndex: commit } = server;
  const { round } = server.leading!;
  progress.sentCommit = Math.min(commit, prevIndex + entries.length);
  server.send(to, { kind: 'append', term, prevIndex, prevTerm: log.termAt(prevIndex)!, entries, commit, round });
}

/** Followers answer their own clients, so tell them about commits at once, unless another append will do so anyway. */
export function sendCommitIndex(server: Server, to: ServerId, progress: Progress): void {
  const caughtUp = progress.state === 'replicate' && progress.nextIndex > server.log.lastIndex;
  if (caughtUp && progress.sentCommit < server.commitIndex) sendHeartbeat(server, to, progress);
}
