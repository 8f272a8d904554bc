/**
 * FuxiMaster's preemption: takes containers back for a requester (a TaskMaster) that waits although its quota group is entitled to more. A request
 * can claim containers for four reasons:
 * - minimum: it is within its group's guaranteed minimum. Other groups give back what exceeds their own minimum. Programs that still run after
 *   `GRACE_MS` are killed;
 * - share: the other group exceeds its weighted share, and would not fall below the requesting group. After `TURN_MS`, a job without a
 *   container needs only that the other group has more than its own. So groups take turns if there are too few containers, or if one is large;
 * - priority: it has a higher priority within the same group;
 * - first container: its job has none, and another job of its group and priority has several (first-container.ts).
 *
 * The last three kill no program: containers return when their current batch of attempts ends, within seconds if instances are short. There is no
 * thrashing, because a group that gave up a container has no claim on the group that got it. Nothing is preempted unless the request then fits.
 * A gang's containers count as one grant. What returns is kept for the request until it has enough (returned-room.ts).
 * A container's `askedBack` is set once it is being preempted, and `pool.toKill` has those that will be killed if they do not return in time.
 */

import type { Resources } from '../../contract.ts';
import type { PoolEffect } from './events.ts';
import { chooseForFirstContainer, firstClaimantsIn } from './first-container.ts';
import { divergenceDepth, type Group, type Load, useLoad } from './groups.ts';
import { askForReturn, PreemptionSignals, sendReminders } from './preemption-signals.ts';
import { allQueues, constraintsOf, grantSizeOf, isWithinMinimum, missingContainersOf } from './queues.ts';
import { countFitting, fits, subtractResources, sumResources } from './resources.ts';
import { freeRoomFor } from './returned-room.ts';
import { nodeAllows } from './shapes.ts';
import { freeSlotsFor, waitsForSlots } from './slots.ts';
import {
  askBack,
  keepFor,
  mayClaimOn,
  type NodeAllocations,
  type Pool,
  type PoolContainer,
  type Requester,
  removeContainer,
} from './state.ts';

/** Grace period before a preempted program is killed. Most instances finish within it. */
export const GRACE_MS = 5_000;
/** A container counts as lost this long after an unanswered kill request, as when its TaskMaster has no worker. */
const KILL_MS = 10_000;
export const TURN_MS = 10_000;
/** Minimum interval between two preemption searches for one request. */
const ASK_INTERVAL_MS = 1_000;
/** Limits the preemption candidates in each group to about this many of its newest requesters and containers. */
const CANDIDATES_MAX = 200;
/** Candidates tried per call, which takes less than a millisecond. Later calls try the rest. */
const TRIED_MAX = 8;

/** Asks TaskMasters to return their containers on nodes that are leaving, unhealthy or reserved for other groups. Running instances may finish. */
export function vacateNodes(pool: Pool, nodes: Iterable<NodeAllocations>): PoolEffect[] {
  const signals = new PreemptionSignals();
  for (const node of nodes)
    for (const container of node.containers.values()) {
      const owner = pool.requesters.get(container.requester)!;
      const reason = whyVacate(node, owner);
      if (reason !== undefined) signals.ask(container, owner, reason, false);
    }
  return signals.effects;
}

/** Preempts the newest containers that no longer fit because a service was started. Services are never preempted for jobs. */
export function preemptForServices(pool: Pool, node: NodeAllocations): PoolEffect[] {
  const signals = new PreemptionSignals();
  let free = node.free;
  for (const container of newestFirst(node)) {
    if (fits(NO_RESOURCES, free)) break;
    free = sumResources([free, container.resources]);
    if (pool.toKill.has(container)) continue;
    if (!container.askedBack) signals.ask(container, pool.requesters.get(container.requester)!, FOR_SERVICE, false);
    askBack(container, { isKilled: false });
    pool.toKill.add(container);
  }
  return signals.effects;
}

const NO_RESOURCES: Resources = { cpu: 0, memoryMiB: 0, virtual: {} };
const FOR_SERVICE = 'a service on its node needs the resources';

const newestFirst = (node: NodeAllocations): PoolContainer[] => [...node.containers.values()].sort((a, b) => b.age - a.age);

function whyVacate(node: NodeAllocations, owner: Requester): string | undefined {
  const { id, leaving, problem, reservedFor } = node;
  if (leaving) return `${id} is leaving the cluster`;
  if (problem !== undefined) return `${id} gets no new work: ${problem}`;
  return nodeAllows(node, constraintsOf(owner)) ? undefined : `${id} is reserved for the group ${reservedFor.join(', ')}`;
}

type Claim = 'minimum' | 'share' | 'priority';

/** Starts and enforces preemptions. `stuck`: the requests that wait for free capacity. `fitting`: those that wait for locality. */
export function runPreemption(
  pool: Pool,
  stuck: Iterable<Requester>,
  fitting: { has(requester: Requester): boolean },
  nowMs: number,
): { effects: PoolEffect[]; wakeAtMs: number | undefined } {
  const signals = new PreemptionSignals();
  const wakes: number[] = [];
  const budget = { tries: TRIED_MAX };
  for (const requester of stuck) {
    const wakeAtMs = claim(pool, requester, nowMs, signals, budget);
    if (wakeAtMs !== undefined) wakes.push(wakeAtMs);
  }
  for (const queue of allQueues(pool))
    for (const requester of firstClaimantsIn(pool, queue).filter((each) => !fitting.has(each))) {
      const wakeAtMs = claimFirstContainer(pool, requester, nowMs, signals, budget);
      if (wakeAtMs !== undefined) wakes.push(wakeAtMs);
    }
  for (const container of [...pool.toKill]) {
    const wakeAtMs = enforcePreemption(pool, container, nowMs, signals);
    if (wakeAtMs !== undefined) wakes.push(wakeAtMs);
  }
  sendReminders(pool, nowMs, signals);
  if (pool.reminders[0]) wakes.push(pool.reminders[0].dueAtMs);
  return { effects: signals.effects, wakeAtMs: wakes.length > 0 ? Math.min(...wakes) : undefined };
}

/** Advances a request's search for containers, and preempts them once it is complete. @returns when to check again */
function claim(pool: Pool, requester: Requester, nowMs: number, signals: PreemptionSignals, budget: { tries: number }): number | undefined {
  if (nowMs >= requester.askAtMs) {
    if (budget.tries <= 0) return nowMs;
    requester.askAtMs = nowMs + ASK_INTERVAL_MS;
    requester.search = startSearch(pool, requester, nowMs);
  }
  const { search } = requester;
  if (!search) return requester.askAtMs;
  continueSearch(pool, search, budget);
  if (search.left.length > 0) return nowMs;
  requester.search = undefined;
  if (preemptChosen(pool, requester, search, nowMs, signals)) return requester.askAtMs;
  const turnAtMs = (requester.stuckSinceMs ?? nowMs) + TURN_MS;
  return nowMs < turnAtMs ? turnAtMs : undefined;
}

/** @returns when to check again */
function claimFirstContainer(
  pool: Pool,
  requester: Requester,
  nowMs: number,
  signals: PreemptionSignals,
  budget: { tries: number },
): number | undefined {
  if (nowMs < requester.askFirstAtMs) return requester.askFirstAtMs;
  if (budget.tries-- <= 0) return nowMs;
  requester.askFirstAtMs = nowMs + ASK_INTERVAL_MS;
  const chosen = chooseForFirstContainer(pool, requester);
  for (const container of chosen) {
    askForReturn(pool, container, 'a job without a container waits', nowMs, signals);
    askBack(container, { for: requester, isKilled: false });
  }
  return chosen.length > 0 ? requester.askFirstAtMs : undefined;
}

/** An incremental search for containers to preempt. It can span several calls, and does not change the pool. */
export interface Search {
  readonly trial: PreemptionSimulation;
  /** Containers still to try. The next one is at the end. */
  left: PoolContainer[];
  /** The containers that make room for the request. */
  readonly chosen: PoolContainer[];
  /** Number of the request's containers for which no capacity has been found yet. */
  missing: number;
}

/** Whether containers are already being preempted, with a kill deadline, for this request. */
export function awaitsPreemption({ toKill }: Pool, { awaited }: Requester): boolean {
  const [fewer, more] = toKill.size < awaited.size ? [toKill, awaited] : [awaited, toKill];
  for (const container of fewer) if (more.has(container)) return true;
  return false;
}

/** Starts a search for containers to preempt. @returns undefined if containers will come back for the request anyway */
function startSearch(pool: Pool, requester: Requester, nowMs: number): Search | undefined {
  if (awaitsPreemption(pool, requester)) return undefined;
  requester.takesTurns = nowMs - (requester.stuckSinceMs ?? nowMs) >= TURN_MS;
  const trial = new PreemptionSimulation(pool, requester);
  // Containers with a kill deadline count as already released.
  for (const container of pool.toKill) trial.take(container);
  const left = newestClaimed(pool, requester).reverse();
  // If two groups awaited the same container, one of them would wait for a second instance.
  if (!trial.isMinimum) for (const container of left) if (isAwaitedByOtherGroup(container, requester)) trial.take(container);
  trial.pause();
  const missing = Math.min(missingContainersOf(requester), freeSlotsFor(pool, requester));
  // Other requests have already taken the free room that they can use.
  if (requester.gang) return { trial, left, chosen: [], missing: missing - freeRoomFor(pool, requester) };
  return { trial, left, chosen: [], missing: missing + (trial.isMinimum ? 0 : missingBehind(pool, requester)) };
}

function isAwaitedByOtherGroup({ askedBack }: PoolContainer, { group }: Requester): boolean {
  const claimant = askedBack?.for;
  return claimant?.queue !== undefined && claimant.group !== group;
}

/** What the next requests of its queue and priority lack. Otherwise a group of small jobs would get its share one container at a time. */
function missingBehind(pool: Pool, requester: Requester): number {
  const next = requester.queue!.requesters.slice(0, CANDIDATES_MAX);
  const peers = next.filter((each) => each !== requester && each.priority === requester.priority && !each.gang);
  return peers.reduce((sum, each) => sum + Math.min(missingContainersOf(each), freeSlotsFor(pool, each)), 0);
}

function continueSearch(pool: Pool, search: Search, budget: { tries: number }): void {
  const { trial, chosen } = search;
  trial.resume();
  while (search.left.length > 0 && budget.tries-- > 0) {
    const node = pool.nodes.get(search.left.pop()!.node);
    const freed = node && trial.freeCapacityOn(node);
    if (!freed) continue;
    chosen.push(...freed.taken);
    search.missing -= freed.room;
    if (search.missing <= 0) search.left = [];
  }
  trial.pause();
}

/** Preempts the containers that a search has chosen. @returns false if it preempts none */
function preemptChosen(
  pool: Pool,
  requester: Requester,
  { trial, chosen, missing }: Search,
  nowMs: number,
  signals: PreemptionSignals,
): boolean {
  const containers = chosen.filter(({ id }) => pool.containers.has(id));
  // Another request may have preempted some of them meanwhile, and the rest may then not be enough.
  if (containers.length === 0 || (requester.gang && missing > 0) || containers.some((each) => pool.toKill.has(each))) return false;
  for (const container of containers) {
    const owner = pool.requesters.get(container.requester)!;
    if (!container.askedBack) askForReturn(pool, container, reasonOf(requester, owner, trial.isMinimum), nowMs, signals);
    askBack(container, { for: requester, killAtMs: nowMs + GRACE_MS, isKilled: false });
    if (!trial.isMinimum) continue;
    pool.toKill.add(container);
    const node = pool.nodes.get(container.node)!;
    // Reserve the node for this request. Otherwise smaller requests would take the freed capacity.
    if (node.keptFor !== requester) keepFor(pool, node, requester);
  }
  return true;
}

/** Simulates preemptions by changing the groups' usage temporarily. `pause` restores the real usage, and `resume` reapplies the changes. */
class PreemptionSimulation {
  readonly isMinimum: boolean;
  readonly #pool: Pool;
  readonly #requester: Requester;
  readonly #taken = new Set<PoolContainer>();
  readonly #free = new Map<NodeAllocations, Resources>();
  /** Difference between the simulated and the real usage of each group. */
  readonly #changes = new Map<Group, Map<string, number>>();

  constructor(pool: Pool, requester: Requester) {
    this.#pool = pool;
    this.#requester = requester;
    this.isMinimum = isWithinMinimum(requester);
  }

  pause(): void {
    for (const [group, change] of this.#changes) useLoad(group, change, -1);
  }

  resume(): void {
    for (const [group, change] of this.#changes) useLoad(group, change, 1);
  }

  take(container: PoolContainer): void {
    this.#use(this.#ownerOf(container).group, container.load, -1);
    this.#taken.add(container);
  }

  /**
   * Takes the node's newest claimable containers until the request has room for one more container.
   * @returns them and the number of containers that this adds, which only a gang counts beyond one; undefined if impossible
   */
  freeCapacityOn(node: NodeAllocations): { taken: PoolContainer[]; room: number } | undefined {
    const requester = this.#requester;
    if (!mayClaimOn(node, requester)) return undefined;
    const taken: PoolContainer[] = [];
    let free = this.#free.get(node) ?? node.free;
    const roomBefore = requester.gang ? countFitting(requester.resources, free) : 0;
    for (const container of newestFirst(node)) {
      if (this.#taken.has(container)) continue;
      const claim = claimOn(requester, this.#ownerOf(container), container.load);
      if (claim === undefined || (claim === 'minimum') !== this.isMinimum) continue;
      this.take(container);
      taken.push(container);
      free = sumResources([free, container.resources]);
      const room = countFitting(requester.resources, free) - roomBefore;
      if (room <= 0) continue;
      if (requester.gang) {
        this.#free.set(node, free);
        return { taken, room };
      }
      this.#free.set(node, subtractResources(free, requester.resources));
      this.#use(requester.group, requester.load, 1);
      return { taken, room: 1 };
    }
    for (const container of taken) this.#giveBack(container);
    return undefined;
  }

  #giveBack(container: PoolContainer): void {
    this.#use(this.#ownerOf(container).group, container.load, 1);
    this.#taken.delete(container);
  }

  #use(group: Group, load: Load, times: number): void {
    useLoad(group, load, times);
    const change = this.#changes.get(group) ?? new Map<string, number>();
    for (const [name, amount] of load) change.set(name, (change.get(name) ?? 0) + times * amount);
    this.#changes.set(group, change);
  }

  #ownerOf(container: PoolContainer): Requester {
    return this.#pool.requesters.get(container.requester)!;
  }
}

function reasonOf(requester: Requester, owner: Requester, isMinimum: boolean): string {
  const group = nameOf(requester.group);
  if (isMinimum) return `it belongs to the minimum of the group ${group}`;
  if (owner.group === requester.group) return `a job with priority ${requester.priority} waits`;
  return `the group ${group} has less than its share`;
}

/** The quota group's name, without the trailing slash of the leaf `<name>/` in which its requests wait. */
const nameOf = ({ name }: Group): string => name.slice(0, -1);

function claimOn(requester: Requester, owner: Requester, load: Load): Claim | undefined {
  if (owner.group === requester.group) return owner.priority < requester.priority ? 'priority' : undefined;
  const depth = divergenceDepth(owner.group, requester.group);
  const [theirs, ours] = [owner.group.path.slice(depth), requester.group.path.slice(depth)];
  if (!theirs.every((group) => group.canSpare(load))) return undefined;
  const grantSize = grantSizeOf(requester);
  if (ours.some((group) => group.guarantees(requester.load, grantSize))) return 'minimum';
  if (theirs[0]!.shareWith(load, -1) >= ours[0]!.shareWith(requester.load, grantSize)) return 'share';
  const hasTurn = requester.takesTurns && requester.job.containers === 0;
  return hasTurn && theirs[0]!.shareWith() > ours[0]!.shareWith() ? 'share' : undefined;
}

/** Containers on which the request has a claim, the newest first. */
function newestClaimed(pool: Pool, requester: Requester): PoolContainer[] {
  const found: PoolContainer[] = [];
  for (const { holders } of pool.groups.groups) {
    const limit = found.length + CANDIDATES_MAX;
    for (const owner of [...holders].slice(-CANDIDATES_MAX).reverse()) {
      if (found.length >= limit || !mayClaim(requester, owner)) break;
      if (!claimOn(requester, owner, owner.load)) continue;
      for (const container of owner.containers.values()) if (!pool.toKill.has(container)) found.push(container);
    }
  }
  return found.sort((a, b) => b.age - a.age);
}

const NO_LOAD: Load = new Map();

/** False if no container of the owner's group can be claimed, however small it is. */
const mayClaim = (requester: Requester, owner: Requester): boolean =>
  owner.group === requester.group || claimOn(requester, owner, NO_LOAD) !== undefined;

/** Enforces a preemption: kills the program after the grace period, and later declares the container lost. @returns when to check again */
function enforcePreemption(pool: Pool, container: PoolContainer, nowMs: number, signals: PreemptionSignals): number | undefined {
  const preemption = container.askedBack!;
  const isMoot = preemption.for
    ? missingContainersOf(preemption.for) === 0 || waitsForSlots(pool, preemption.for)
    : fits(NO_RESOURCES, pool.nodes.get(container.node)!.free);
  if (isMoot && !preemption.isKilled) {
    pool.toKill.delete(container);
    return undefined;
  }
  preemption.killAtMs ??= nowMs + GRACE_MS;
  if (nowMs < preemption.killAtMs) return preemption.killAtMs;
  const owner = pool.requesters.get(container.requester)!;
  if (preemption.isKilled) {
    signals.lose(container, owner);
    removeContainer(pool, container);
    return undefined;
  }
  signals.ask(container, owner, preemption.for ? reasonOf(preemption.for, owner, true) : FOR_SERVICE, true);
  owner.killed++;
  Object.assign(preemption, { isKilled: true, killAtMs: nowMs + KILL_MS });
  return preemption.killAtMs;
}
