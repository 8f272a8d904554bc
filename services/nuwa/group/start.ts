import { messageOf } from '../../base/errors.ts';
import type { GroupBootstrapper } from './founding.ts';
import type { Group } from './group.ts';

/** Interval at which the first server of a group campaigns while there is no leader. Shorter than the election timeout of the others. */
const CAMPAIGN_TICKS = 4;
/** Limits the eager campaigning, which is meant for a group's start. A group without a leader by then has another problem. */
const CAMPAIGN_TICKS_MAX = 2_400;

/**
 * Makes the first server of a group start an election at once, and again while there is no leader, so that a new or restarted group need not wait for
 * an election timeout. If there is a live leader, its followers refuse (Raft dissertation, section 4.2.3) and nothing happens.
 */
export function campaignWhileLeaderless(group: Group): void {
  const first = group.config.members.find(({ role }) => role === 'voter');
  if (first?.id !== group.id) return;
  group.campaign();
  let ticks = 0;
  const stop = group.onTick(() => {
    ticks++;
    if (group.leader !== undefined || ticks > CAMPAIGN_TICKS_MAX) stop();
    else if (ticks % CAMPAIGN_TICKS === 0) group.campaign();
  });
}

/**
 * For a server with new files: `founder` asks the other initial members whether it may join (core/founding.ts), then `joinGroup` is called. Rejects
 * with FilesLost if a running server refuses. If some are not running yet, this returns early, and the decision follows once they have answered.
 */
export async function bootstrapGroup(founder: GroupBootstrapper, group: Group, joinGroup: () => void, signal: AbortSignal): Promise<void> {
  let firstAsked = (): void => {};
  const allAskedOnce = new Promise<void>((resolve) => {
    firstAsked = resolve;
  });
  let isCallerWaiting = true;
  const founded = founder.found(signal, firstAsked).then(() => {
    if (!signal.aborted) joinGroup();
  });
  founded.catch((error: unknown) => {
    if (!isCallerWaiting && !signal.aborted) group.refuse(messageOf(error));
  });
  await allAskedOnce;
  if (founder.decided) await founded;
  isCallerWaiting = false;
}

/** Resolves when a group of a single server answers. For a larger group it resolves at once, because the others may not be running yet. */
export async function untilSingleServerReady(group: Group): Promise<void> {
  if (!group.alone || group.config.members.length === 0) return;
  while (!(await new Promise<boolean>((resolve) => group.read(resolve)))) {
    if (!group.writable) throw new Error(`${group.id} cannot write its log`);
  }
}
