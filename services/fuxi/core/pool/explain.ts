/**
 * Answers "why does my job wait?" and "what would I get if I submitted this?" from the pool (FuxiMaster's scheduling state). In the answers, `place`
 * is the position in the queue, `before` lists the requests that are ahead or hold the containers, and "taken back" means preempted.
 */
import type { Explanation, Forecast, HeldSlots } from '../../groups-contract.ts';
import { applyPoolEvent, type FullExchange } from './events.ts';
import { constraintsOf, missingContainersOf, waitingRequesters } from './queues.ts';
import { fits } from './resources.ts';
import { schedule } from './schedule.ts';
import { isSchedulable, nodeAllows } from './shapes.ts';
import { awaitedConnections, parseConnection, waitsForSlots } from './slots.ts';
import { changeGroups, createPool, type Pool, putNode, type Requester, requesterKey, restoreRequester } from './state.ts';
import { awaitsPreemption, GRACE_MS } from './take-back.ts';
import { whyNeverFits, whyNoSlots, whyWaiting } from './why.ts';

/** Maximum number of container holders listed in an explanation. */
const HOLDERS_MAX = 5;
const AHEAD_LISTED_MAX = 20;

/** Explains why a job waits, for each of its requesters (a TaskMaster's request for containers). */
export function explainJob(pool: Pool, workflowId: string): Explanation[] {
  const waiting = waitingRequesters(pool);
  return [...pool.requesters.values()]
    .filter(({ taskWorkflowId, want }) => want > 0 && (taskWorkflowId === workflowId || taskWorkflowId.startsWith(`${workflowId}/`)))
    .map((requester) => {
      const { taskWorkflowId, task, want, containers } = requester;
      const summary = { taskWorkflowId, task, want, held: containers.size };
      const position = waiting.indexOf(requester);
      if (position < 0) return summary;
      if (waitsForSlots(pool, requester))
        return { ...summary, why: whyWaiting(pool, requester, position + 1), slotHolders: slotHoldersOf(pool, requester) };
      const counts = holdersOf(pool, requester);
      const answer = { ...summary, why: whyWaiting(pool, requester, position + 1), place: position + 1, holders: largestHolders(counts) };
      if (whyNeverFits(pool, requester) !== undefined) return answer;
      if (awaitsPreemption(pool, requester))
        return {
          ...answer,
          why: `${answer.why}; its group has less than its minimum, so others give containers back`,
          takenBackMs: GRACE_MS,
        };
      const ahead = [...new Set([...counts.keys(), ...waiting.slice(0, position)])];
      return {
        ...answer,
        before: ahead.slice(0, AHEAD_LISTED_MAX).map(({ taskWorkflowId, task }) => ({ taskWorkflowId, task })),
        beforeCount: ahead.length,
        containers: [...counts.values()].reduce((sum, count) => sum + count, 0),
      };
    });
}

/** Counts the slots that each workflow holds of the connections that this requester waits for. */
export function slotHoldersOf(pool: Pool, requester: Requester): HeldSlots[] {
  const sums = new Map<string, HeldSlots>();
  for (const connection of awaitedConnections(pool, requester))
    for (const { container, taskWorkflowId, quotaGroup } of pool.slots.holdersOf(connection)) {
      const holder = {
        connection: parseConnection(connection).name,
        taskWorkflowId,
        quotaGroup,
        isGranted: pool.containers.has(container),
      };
      const key = JSON.stringify(holder);
      sums.set(key, { ...holder, slots: (sums.get(key)?.slots ?? 0) + 1 });
    }
  return [...sums.values()].sort((a, b) => b.slots - a.slots);
}

/** Counts the containers that each other requester holds on the nodes that this requester could use. */
function holdersOf(pool: Pool, requester: Requester): Map<Requester, number> {
  const counts = new Map<Requester, number>();
  for (const { requester: key, node } of pool.containers.values()) {
    const nodeState = pool.nodes.get(node)!;
    if (key === requester.key || !isSchedulable(nodeState)) continue;
    if (!fits(requester.resources, nodeState.capacity) || !nodeAllows(nodeState, constraintsOf(requester))) continue;
    const holder = pool.requesters.get(key)!;
    counts.set(holder, (counts.get(holder) ?? 0) + 1);
  }
  return counts;
}

/** Returns the workflows with the most containers. */
function largestHolders(counts: ReadonlyMap<Requester, number>): { taskWorkflowId: string; containers: number }[] {
  const sums = new Map<string, number>();
  for (const [{ taskWorkflowId }, containers] of counts) sums.set(taskWorkflowId, (sums.get(taskWorkflowId) ?? 0) + containers);
  return [...sums]
    .map(([taskWorkflowId, containers]) => ({ taskWorkflowId, containers }))
    .sort((a, b) => b.containers - a.containers || (a.taskWorkflowId < b.taskWorkflowId ? -1 : 1))
    .slice(0, HOLDERS_MAX);
}

/** Predicts what these requests would get, by running the scheduler on a copy of the pool. */
export function forecast(pool: Pool, exchanges: readonly FullExchange[], nowMs: number): Forecast[] {
  const copy = copyOf(pool);
  for (const exchange of exchanges) applyPoolEvent(copy, { kind: 'exchange', exchange });
  let preempted = 0;
  let decided: ReturnType<typeof schedule>;
  do {
    decided = schedule(copy, nowMs);
    for (const { kind, signal } of decided.effects) if (kind === 'giveBack') preempted += signal.containers.length;
  } while (decided.wakeAtMs === nowMs);
  const waiting = waitingRequesters(copy);
  return exchanges.map((exchange) => {
    const requester = copy.requesters.get(requesterKey(exchange))!;
    const grantedNow = requester.containers.size;
    if (missingContainersOf(requester) === 0) return { now: grantedNow, takenBack: 0 };
    const rest = waitsForSlots(copy, requester) ? whyNoSlots(copy, requester) : 'waits for free capacity';
    const why = grantedNow > 0 ? `the rest ${rest}` : whyWaiting(copy, requester, waiting.indexOf(requester) + 1);
    return { now: grantedNow, takenBack: preempted, why };
  });
}

function copyOf(pool: Pool): Pool {
  const copy = createPool(pool.epoch);
  copy.recovering = undefined;
  copy.serial = pool.serial;
  copy.turn = pool.turn;
  changeGroups(copy, pool.groups.settings);
  copy.drained = pool.drained;
  for (const [path, holder] of pool.slots.leases) copy.slots.setLease(path, holder);
  for (const { id, rack, incarnation, capacity, labels, leaving, reported } of pool.nodes.values())
    putNode(copy, {
      id,
      rack,
      incarnation,
      capacity,
      ...(labels ? { labels } : {}),
      ...(leaving ? { leaving } : {}),
      problem: reported,
    });
  for (const requester of pool.requesters.values()) restoreRequester(copy, requester);
  return copy;
}
