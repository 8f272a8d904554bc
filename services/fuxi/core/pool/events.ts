/**
 * How FuxiMaster's state, the pool, reacts to events. The pool has nodes, quota groups, containers and requesters (one per TaskMaster, waiting in a
 * queue). `applyPoolEvent` updates it, and `schedule` (schedule.ts) then assigns free resources to waiting requesters. Both return the effects wanted
 * and do no I/O: the same events in the same order give the same effects.
 *
 * The pool is only in memory. Each exchange (a TaskMaster's message) lists all that it wants and holds (`holding`), and the last grant that it has
 * seen (`grantSeen`). So a restarted FuxiMaster, which has a new epoch, rebuilds the pool from exchanges. Pool and exchange can disagree on a
 * container:
 * - In the pool but not in `holding`, with a grant newer than `grantSeen`: the grant is in transit, and the container counts as held.
 * - In the pool but not in `holding`, and the TaskMaster has seen its grant: the container was released.
 * - In `holding` but not in the pool: an earlier epoch granted it, and it is adopted if the Tubo of its node has not restarted.
 * - In `holding`, but booked to a TaskMaster in `ended`: the sender has inherited it.
 * If `grantSeen` belongs to another epoch, the TaskMaster has seen no grant of this one.
 */

import type { z } from 'zod';
import { assertNever } from '../../../base/assert.ts';
import type { Container } from '../../contract.ts';
import type { GroupSettings } from '../../groups-contract.ts';
import type { ContainersLostSignal, exchangeSchema, GiveBackSignal, GrantSignal } from '../../master-contract.ts';
import type { SlotHolder } from '../../slots-contract.ts';
import { containerOrigin } from './container-id.ts';
import { loadOf } from './groups.ts';
import { dequeue, updateQueue } from './queues.ts';
import { areSlotsGranted } from './slots.ts';
import {
  addContainer,
  addRequester,
  changeDrained,
  changeGroups,
  dropNode,
  dropRequester,
  epochName,
  moveContainer,
  type Pool,
  type PoolNode,
  putNode,
  type Requester,
  removeContainer,
  requesterKey,
  type TaskMasterRun,
} from './state.ts';
import { preemptForServices, vacateNodes } from './take-back.ts';

export type FullExchange = z.output<typeof exchangeSchema>;

export type PoolEvent =
  | { kind: 'nodeUp'; node: PoolNode }
  | { kind: 'nodeDown'; node: string; reason: string }
  /** The complete list of configured quota groups. */
  | { kind: 'groups'; groups: [string, GroupSettings][] }
  /** All nodes that operators have drained, with the reasons. */
  | { kind: 'drained'; nodes: [string, string][] }
  /** Leases of nodes on slots, by path. One without a holder has ended. */
  | { kind: 'leases'; changes: [string, SlotHolder | undefined][] }
  | { kind: 'exchange'; exchange: FullExchange }
  /** A workflow run has ended, with all its TaskMasters. */
  | { kind: 'gone'; taskMaster: TaskMasterRun }
  /** After FuxiMaster starts: the running TaskMasters, which the signal `resync` will ask for a new exchange. */
  | { kind: 'expect'; taskMasters: TaskMasterRun[] }
  /** Some TaskMasters did not answer in time: continue without them. */
  | { kind: 'stopExpecting' };

export type PoolEffect =
  | { kind: 'grant'; to: TaskMasterRun; signal: GrantSignal }
  | { kind: 'giveBack'; to: TaskMasterRun; signal: GiveBackSignal }
  | { kind: 'containersLost'; to: TaskMasterRun; signal: ContainersLostSignal };

/** Changes `pool` in place. */
export function applyPoolEvent(pool: Pool, event: PoolEvent): PoolEffect[] {
  switch (event.kind) {
    case 'nodeUp':
      return handleNodeUp(pool, event.node);
    case 'nodeDown':
      return handleNodeDown(pool, event.node, event.reason);
    case 'groups':
      changeGroups(pool, event.groups);
      return vacateNodes(pool, pool.nodes.values());
    case 'drained':
      return vacateNodes(pool, changeDrained(pool, event.nodes));
    case 'leases':
      for (const [path, holder] of event.changes) pool.slots.setLease(path, holder);
      return [];
    case 'exchange':
      return handleExchange(pool, event.exchange);
    case 'gone':
      return handleGone(pool, event.taskMaster);
    case 'expect':
      return handleExpect(pool, event.taskMasters.map(requesterKey));
    case 'stopExpecting':
      pool.recovering = undefined;
      return [];
    default:
      return assertNever(event);
  }
}

function handleNodeUp(pool: Pool, node: PoolNode): PoolEffect[] {
  const known = pool.nodes.get(node.id);
  const hasRestarted = known !== undefined && known.incarnation !== node.incarnation;
  const effects = hasRestarted ? handleNodeDown(pool, node.id, `the Tubo of ${node.id} restarted`) : [];
  const nodeState = putNode(pool, node);
  return [...effects, ...vacateNodes(pool, [nodeState]), ...preemptForServices(pool, nodeState)];
}

function handleNodeDown(pool: Pool, id: string, reason: string): PoolEffect[] {
  const node = pool.nodes.get(id);
  if (!node) return [];
  const lost = new Map<Requester, string[]>();
  for (const container of [...node.containers.values()]) {
    const requester = pool.requesters.get(container.requester)!;
    lost.set(requester, [...(lost.get(requester) ?? []), container.id]);
    removeContainer(pool, container);
  }
  dropNode(pool, node);
  return [...lost].map(([requester, containers]) => containersLost(requester, containers, reason));
}

function handleExchange(pool: Pool, exchange: FullExchange): PoolEffect[] {
  const requester = ensureRequester(pool, exchange);
  const inherited = exchange.sequence > requester.sequence ? exchange.holding : [];
  for (const task of exchange.ended) {
    // After a restart, its first exchange may still be on its way.
    const ended = ensureRequester(pool, { ...exchange, task });
    for (const { id } of inherited)
      if (pool.containers.get(id)?.requester === ended.key) moveContainer(pool, pool.containers.get(id)!, requester);
    handleEnded(pool, ended);
  }
  if (exchange.epoch === epochName(pool)) trackRecovery(pool, exchange);
  if (exchange.sequence <= requester.sequence) return []; // late or duplicate
  const { sequence, user, priority, jobStartedAtMs, resources, labels, gang, want, avoid, prefer } = exchange;
  dequeue(requester);
  Object.assign(requester, { sequence, user, priority, jobStartedAtMs, resources, labels, gang, want, avoid, prefer });
  requester.load = loadOf(resources);
  requester.preferred = Object.keys(prefer);
  updateQueue(pool, requester);

  const effects: PoolEffect[] = [];
  for (const container of exchange.holding) {
    const refusal = maybeAdopt(pool, requester, container);
    if (refusal) effects.push(containersLost(requester, [container.id], refusal));
  }
  const grantSeen = exchange.epoch === epochName(pool) ? exchange.grantSeen : 0;
  requester.grantSeen = grantSeen;
  const listed = new Set(exchange.holding.map((container) => container.id));
  for (const container of [...requester.containers.values()])
    if (want === 0 || (!listed.has(container.id) && container.grant <= grantSeen)) removeContainer(pool, container);
  return effects;
}

/** Releases a finished TaskMaster's containers. Its entry stays until the job ends, so that a late exchange from it is ignored. */
function handleEnded(pool: Pool, requester: Requester): void {
  Object.assign(requester, { sequence: Number.MAX_SAFE_INTEGER, want: 0 });
  updateQueue(pool, requester);
  for (const container of [...requester.containers.values()]) removeContainer(pool, container);
}

/** Adds a held container to the pool if an earlier epoch granted it. @returns why it can't belong to the requester; undefined if it can */
function maybeAdopt(pool: Pool, requester: Requester, { id, node }: Container): string | undefined {
  const known = pool.containers.get(id);
  if (known)
    return known.requester === requester.key ? undefined : `${id} belongs to ${pool.requesters.get(known.requester)!.taskWorkflowId}`;
  const nodeState = pool.nodes.get(node);
  if (!nodeState) return `${node} is gone`;
  const origin = containerOrigin(id);
  if (origin && origin.incarnation !== nodeState.incarnation) return `the Tubo of ${node} restarted`;
  if (origin && origin.epoch === pool.epoch) return `${id} was taken back`;
  // Two gangs with more containers than slots could each start a part of their instances, and wait for the rest forever.
  if (pool.serial > 0 && areSlotsGranted(pool, requester)) return 'its slots were granted to another task after FuxiMaster restarted';
  addContainer(pool, { id, node, requester: requester.key, resources: requester.resources, load: requester.load, grant: 0, age: 0 });
  return undefined;
}

function ensureRequester(pool: Pool, exchange: FullExchange): Requester {
  const { taskWorkflowId, taskRunId, task, user, quotaGroup, priority, jobStartedAtMs, resources, labels, gang } = exchange;
  const key = requesterKey(exchange);
  const known = pool.requesters.get(key);
  if (known) return known;
  return addRequester(pool, {
    ...{ key, taskWorkflowId, taskRunId, task, user, quotaGroup, priority, jobStartedAtMs, resources, labels, gang },
    ...{
      sequence: -1,
      want: 0,
      avoid: [],
      prefer: {},
      preferred: [],
      grants: 0,
      grantSeen: 0,
      turn: ++pool.turn,
      passedOver: 0,
      slotsPassedOver: 0,
      killed: 0,
      askAtMs: 0,
      askFirstAtMs: 0,
    },
    load: loadOf(resources),
  });
}

function handleGone(pool: Pool, { taskWorkflowId, taskRunId }: TaskMasterRun): PoolEffect[] {
  maybeRecovered(pool, [requesterKey({ taskWorkflowId, taskRunId })]);
  for (const requester of [...pool.requesters.values()]) {
    if (requester.taskWorkflowId !== taskWorkflowId || requester.taskRunId !== taskRunId) continue;
    maybeRecovered(pool, [requester.key]);
    dropRequester(pool, requester);
    requester.want = 0;
  }
  return [];
}

function handleExpect(pool: Pool, keys: string[]): PoolEffect[] {
  if (pool.recovering) pool.recovering = keys.length > 0 ? { ...pool.recovering, expected: new Set(keys) } : undefined;
  return [];
}

/** Tracks the recovery after a restart. A job has recovered when all its TaskMasters have sent an exchange; the first lists the others (`siblings`). */
function trackRecovery(pool: Pool, { taskWorkflowId, taskRunId, task, siblings }: FullExchange): void {
  const { expected, answered } = pool.recovering ?? {};
  if (!expected || !answered) return;
  const run = { taskWorkflowId, taskRunId };
  const key = requesterKey({ ...run, task });
  answered.add(key);
  for (const sibling of siblings) {
    const other = requesterKey({ ...run, task: sibling });
    if (!answered.has(other)) expected.add(other);
  }
  maybeRecovered(pool, [key, requesterKey(run)]);
}

function maybeRecovered(pool: Pool, keys: string[]): void {
  const expected = pool.recovering?.expected;
  if (!expected) return;
  for (const key of keys) expected.delete(key);
  if (expected.size === 0) pool.recovering = undefined;
}

function containersLost(to: Requester, containers: string[], reason: string): PoolEffect {
  return {
    kind: 'containersLost',
    to: { taskWorkflowId: to.taskWorkflowId, taskRunId: to.taskRunId, task: to.task },
    signal: { containers, reason },
  };
}
