import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { pause } from '../../base/pause.ts';
import type { Group } from './group.ts';

/** How long to wait for the transfer: more than a follower needs to catch up. After that, the other servers elect a leader by themselves. */
const HAND_OVER_MS_MAX = 1_000;

/** A stopping leader transfers leadership to the reachable follower with the most entries, so that the group need not wait for an election. */
export async function handOverLeadership(group: Group, clock: Clock, log: Logger): Promise<void> {
  const { role, progress, config } = group.status();
  if (role !== 'leader') return;
  const voters = new Set(config.members.filter((member) => member.role === 'voter').map(({ id }) => id));
  const [successor] = progress
    .filter(({ id, active }) => active && voters.has(id) && group.reaches(id))
    .sort((a, b) => b.matchIndex - a.matchIndex);
  if (!successor) return;
  const stopWaiting = new AbortController();
  // When the whole group stops, the target may stop before it takes over.
  const unsubscribe = group.onTick(() => {
    if (!group.reaches(successor.id)) stopWaiting.abort();
  });
  const transferred = group.transferLeadership(successor.id).catch((error: unknown) => {
    log.warn({ to: successor.id, problem: messageOf(error) }, 'nuwa.leader.hand-over-failed');
  });
  await Promise.race([transferred, pause(HAND_OVER_MS_MAX, stopWaiting.signal, { clock })]);
  unsubscribe();
  stopWaiting.abort();
}
