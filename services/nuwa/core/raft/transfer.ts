import type { LeaderState, Server } from './server.ts';
import type { ServerId } from './types.ts';

/**
 * Leadership transfer (Raft dissertation, section 3.10): the leader accepts no more proposals, brings the target's log up to date, and tells it to
 * campaign at once. The target requests votes with `force`, because the others still hear from their leader (section 4.2.3). If it is not elected
 * within an election timeout, the old leader continues.
 */
export function transferLeadership(server: Server, to: ServerId): void {
  const { leading, out } = server;
  const problem = leading ? whyTransferIsRefused(server, leading, to) : 'not the leader';
  if (problem !== undefined) {
    out.refused = problem;
    return;
  }
  leading!.transfer = { to, sinceTick: server.tick };
  leading!.lease.giveUp();
  maybeHandOver(server, leading!);
}

function whyTransferIsRefused(server: Server, leading: LeaderState, to: ServerId): string | undefined {
  if (leading.transfer) return `leadership goes to ${leading.transfer.to}`;
  if (to === server.id) return `${to} is already the leader`;
  if (!server.isVoter(to)) return `${to} is not a voter`;
  if (!server.isActive(leading.progress.get(to)!)) return `${to} has not answered recently`;
  return undefined;
}

/** Sends `timeoutNow` to the target once it has all entries. */
export function maybeHandOver(server: Server, { transfer: wanted, progress }: LeaderState): void {
  if (wanted && progress.get(wanted.to)?.matchIndex === server.log.lastIndex) sendTimeoutNow(server, wanted.to);
}

/** Ends a transfer that has timed out. Otherwise repeats `timeoutNow` with each heartbeat, because messages may be lost. */
export function tickTransfer(server: Server, leading: LeaderState): void {
  if (!leading.transfer) return;
  if (server.tick - leading.transfer.sinceTick >= server.timing.electionTicks) leading.transfer = undefined;
  else if (leading.heartbeatElapsedTicks === 0) maybeHandOver(server, leading);
}

/** Called when a leader leaves. Makes the voter with the most entries campaign at once, to spare the group an election timeout. */
export function nameSuccessor(server: Server, { progress }: LeaderState): void {
  let best: ServerId | undefined;
  for (const voter of server.voters) {
    if (best === undefined || progress.get(voter)!.matchIndex > progress.get(best)!.matchIndex) best = voter;
  }
  if (best !== undefined) sendTimeoutNow(server, best);
}

function sendTimeoutNow(server: Server, to: ServerId): void {
  server.send(to, { kind: 'timeoutNow', term: server.term });
}
