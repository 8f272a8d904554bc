/**
 * A task keeps its containers while it has work, so a wide job would hold up all later jobs of its group. A job without a container therefore claims
 * one from the jobs of its group and priority that have several. No program is killed, and each of those jobs keeps a container.
 *
 * FuxiMaster doesn't know how long instances take. So the claimant asks one job at a time, and goes on to the next while it waits.
 */
import type { Load } from './groups.ts';
import { mayGrow } from './groups.ts';
import { type RequestQueue, waitsForFirstContainer } from './queues.ts';
import { fits, sumResources } from './resources.ts';
import { waitsForSlots } from './slots.ts';
import { mayBeKept, type NodeAllocations, type Pool, type PoolContainer, type Requester } from './state.ts';

/** Bounds the work of one decision. Later jobs take the containers that these leave. */
const CLAIMANTS_MAX = 16;

/** The requests at the head of a queue that may claim a first container, one for each job. A gang reserves nodes instead (schedule.ts). */
export function firstClaimantsIn(pool: Pool, { requesters, shape }: RequestQueue): Requester[] {
  if (shape.idleCount === 0) return [];
  const claimants: Requester[] = [];
  for (const requester of requesters.slice(0, CLAIMANTS_MAX)) {
    if (!waitsForFirstContainer(requester)) break;
    const isJobListed = claimants.some(({ job }) => job === requester.job);
    if (!isJobListed && !requester.gang && !waitsForSlots(pool, requester)) claimants.push(requester);
  }
  return claimants;
}

/** Chooses containers of one job on one node, whose return makes room for the claimant. Empty if it has asked all jobs that can spare some. */
export function chooseForFirstContainer(pool: Pool, claimant: Requester): PoolContainer[] {
  for (const owner of claimant.group.holders) {
    if (owner.job.containers < 2 || owner.priority !== claimant.priority || owner.gang) continue;
    const held = [...owner.job.requesters].flatMap(({ containers }) => [...containers.values()]);
    if (held.some(({ askedBack }) => askedBack?.for === claimant)) continue;
    const spare = held.filter(({ askedBack }) => !askedBack).length - 1;
    for (const { node: id } of owner.containers.values()) {
      const node = pool.nodes.get(id)!;
      if (!mayBeKept(node, claimant)) continue;
      const own = [...node.containers.values()].filter(({ requester, askedBack }) => requester === owner.key && !askedBack);
      const chosen = fewestThatMakeRoom(claimant, node, own.slice(0, Math.max(0, spare)));
      if (chosen) return chosen;
    }
  }
  return [];
}

/** The room must be on the node, and within the maximum of the group. */
function fewestThatMakeRoom(claimant: Requester, node: NodeAllocations, containers: readonly PoolContainer[]): PoolContainer[] | undefined {
  for (let count = 1; count <= containers.length; count++) {
    const chosen = containers.slice(0, count);
    const free = sumResources([node.free, ...chosen.map(({ resources }) => resources)]);
    if (fits(claimant.resources, free) && mayGrow(claimant.group, loadBeyond(claimant.load, chosen))) return chosen;
  }
  return undefined;
}

const loadBeyond = (wanted: Load, returned: readonly PoolContainer[]): Load =>
  new Map([...wanted].map(([name, amount]) => [name, returned.reduce((left, { load }) => left - (load.get(name) ?? 0), amount)]));
