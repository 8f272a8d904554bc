import { quantity } from '../../../base/units.ts';
import { becomeFollower } from './following.ts';
import { appendAndReplicate, syncProgressWithConfig } from './leading.ts';
import { applyMemberChange, memberOf, votersOf } from './members.ts';
import { hasMajority } from './quorum.ts';
import type { LeaderState, Server } from './server.ts';
import { nameSuccessor } from './transfer.ts';
import type { GroupConfig, MemberChange } from './types.ts';

/**
 * Changes the members of the group, one server at a time (Raft dissertation, chapter 4). A configuration is a log entry, which each server uses as
 * soon as it is in its log. If only one server changes, a majority of the old group and a majority of the new one always have a server in common. So
 * two leaders can never be elected side by side (4.1, figure 4.3), provided that
 * 1. a change is committed before the next one starts, and
 * 2. an entry of the leader's own term is committed before its first change. (Not in the dissertation; Ongaro's correction on the raft-dev list, 10
 *    July 2015: otherwise two leaders, each with an uncommitted change, could have majorities without a common server.)
 *
 * New servers start as learners, which receive the log but do not count, and are promoted when they have caught up (4.2.1); as voters they would
 * stall commits until then. A leader that is removed continues to lead, without counting itself, until its removal is committed (4.2.2).
 */
const NO_DATA = new Uint8Array(0);

/**
 * How many entries a learner may lag when it is promoted; more would noticeably delay commits. Under load an entry takes well under a millisecond,
 * and on a good network some dozens are in transit.
 */
const PROMOTE_LAG_ENTRIES_MAX = 256;

export function changeMembers(server: Server, timeMs: number, change: MemberChange): void {
  const { leading, log, term, out } = server;
  const config = leading ? configAfter(server, leading, change) : 'not the leader';
  if (typeof config === 'string') {
    out.refused = config;
    return;
  }
  const index = log.lastIndex + 1;
  appendAndReplicate(server, [{ index, term, kind: 'config', timeMs: Math.max(timeMs, log.lastTimeMs), data: NO_DATA, config }]);
  syncProgressWithConfig(server);
  out.proposed = { firstIndex: index, term };
}

/** The group after the change, or the reason for refusing it. */
function configAfter(server: Server, leading: LeaderState, change: MemberChange): GroupConfig | string {
  const problem = whyChangeMustWait(server, leading);
  if (problem !== undefined) return problem;
  const config = applyMemberChange(server.log.config, change);
  if (typeof config === 'string') return config;
  return whyChangeIsUnsafe(server, leading, config, change) ?? config;
}

function whyChangeMustWait({ commitIndex, log }: Server, { firstIndex, transfer }: LeaderState): string | undefined {
  if (transfer) return `leadership goes to ${transfer.to}`;
  if (commitIndex < firstIndex) return 'no entry of this term is committed yet';
  if (log.configIndex > commitIndex) return 'another change is in progress';
  return undefined;
}

/** Refuses changes that Raft allows but that would leave the group unable to commit. */
function whyChangeIsUnsafe(server: Server, leading: LeaderState, config: GroupConfig, { kind, id }: MemberChange): string | undefined {
  if (kind === 'promote') {
    const progress = leading.progress.get(id)!;
    const behind = server.log.lastIndex - progress.matchIndex;
    if (progress.state !== 'replicate' || behind > PROMOTE_LAG_ENTRIES_MAX)
      return `${id} is ${quantity(behind, 'entry', 'entries')} behind`;
    if (!server.isActive(progress)) return `${id} has not answered recently`;
  }
  if (kind === 'remove' && memberOf(server.log.config, id)?.role === 'voter') {
    const isReachable = (voter: string): boolean => voter === server.id || server.isActive(leading.progress.get(voter)!);
    if (!hasMajority(votersOf(config), isReachable)) return `without ${id}, too few voters are reachable`;
  }
  return undefined;
}

/** Called after each commit. When its own removal is committed, a leader names a successor and steps down. */
export function finishRemoval(server: Server, leading: LeaderState): void {
  const { log, commitIndex } = server;
  if (memberOf(log.config, server.id) || log.configIndex > commitIndex) return;
  nameSuccessor(server, leading);
  becomeFollower(server, server.term, undefined);
}
