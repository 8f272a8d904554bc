import { amountsOf } from '../../core/pool/groups.ts';
import { missingContainersOf } from '../../core/pool/queues.ts';
import { waitsForSlots } from '../../core/pool/slots.ts';
import type { GroupState } from '../../groups-contract.ts';
import type { FuxiMaster } from '../master.ts';

/**
 * FuxiMaster's method `groups`: lists the quota groups with their usage and demand. Each group comes before its subgroups. `share` is the largest
 * fraction of any resource that a group uses. `stuckSinceMs`: since when a request has been first in its group without fitting.
 */
export function createGroups(master: FuxiMaster) {
  return async (): Promise<{ groups: GroupState[] }> => ({ groups: groupStates(master) });
}

export function groupStates({ pool, nowMs }: Pick<FuxiMaster, 'pool' | 'nowMs'>): GroupState[] {
  const states = new Map<string, GroupState>();
  // Skip the implicit leaf groups `<name>/`, in which requests wait.
  for (const { name, settings, share, used } of pool.groups.groups)
    if (!name.endsWith('/')) states.set(name, { name, settings, used: amountsOf(used), share, containers: 0, waiting: 0 });
  for (const requester of pool.requesters.values())
    for (const { name } of requester.group.path) {
      const state = states.get(name);
      if (!state) continue;
      const { containers, stuckSinceMs } = requester;
      state.containers += containers.size;
      state.waiting += missingContainersOf(requester);
      if (stuckSinceMs !== undefined && missingContainersOf(requester) > 0 && !waitsForSlots(pool, requester))
        state.waitingMs = Math.max(state.waitingMs ?? 0, nowMs - stuckSinceMs);
    }
  return [...states.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}
