/**
 * Decides whether a request may have slots. Each of its containers holds one slot of each connection in `resources.slots`, and gets all of them in
 * one step. So no request holds some slots while it waits for others.
 *
 * A request that lacks slots is skipped. That could starve one that needs several at once, or a large container too. So after a few grants to later
 * requests, it reserves what its next grant needs. A reservation holds back only later requests, so two can't block each other.
 */
import { mayGrow } from './groups.ts';
import { allQueues, compareRequesters, grantSizeOf } from './queues.ts';
import { countFitting } from './resources.ts';
import { isSchedulable } from './shapes.ts';
import type { Pool, Requester } from './state.ts';

/** Lower than the number for nodes, because a connection has few slots, which change hands rarely. */
export const SLOTS_PASSED_OVER_MAX = 4;

const connectionsOf = ({ resources }: Requester): string[] => Object.keys(resources.slots ?? {});

/** How many more containers the request's slots allow. Infinity if it needs no slots. */
export function freeSlotsFor(pool: Pool, requester: Requester): number {
  let free = Number.POSITIVE_INFINITY;
  for (const connection in requester.resources.slots) free = Math.min(free, freeSlotsOf(pool, requester, connection));
  return free;
}

export const waitsForSlots = (pool: Pool, requester: Requester): boolean =>
  requester.resources.slots !== undefined && freeSlotsFor(pool, requester) < grantSizeOf(requester);

/** The connections that have too few slots for the request's next grant. */
export const awaitedConnections = (pool: Pool, requester: Requester): string[] =>
  connectionsOf(requester).filter((connection) => freeSlotsOf(pool, requester, connection) < grantSizeOf(requester));

function freeSlotsOf(pool: Pool, requester: Requester, connection: string): number {
  const held = pool.slots.count(connection);
  let free = requester.resources.slots![connection]! - held;
  for (const other of pool.reservingSlots) {
    if (free <= 0) break;
    const limit = other.resources.slots?.[connection];
    if (limit !== undefined && compareRequesters(other, requester) < 0 && couldUseSlots(other))
      free = Math.min(free, limit - held - grantSizeOf(other));
  }
  return Math.max(0, free);
}

/** A connection with fewer slots than the gang has instances. */
export const tooSmallConnection = (requester: Requester): string | undefined =>
  requester.gang ? connectionsOf(requester).find((connection) => requester.resources.slots![connection]! < requester.want) : undefined;

/** False if the request would wait even with idle nodes and free slots. */
function couldUseSlots(requester: Requester): boolean {
  const { queue, group, load, avoid, resources, gang, want } = requester;
  if (!queue || tooSmallConnection(requester) !== undefined || !mayGrow(group, load, grantSizeOf(requester))) return false;
  let missing = gang ? want : 1;
  for (const node of queue.shape.largeNodes) {
    if (isSchedulable(node) && !avoid.includes(node.id)) missing -= countFitting(resources, node.capacity);
    if (missing <= 0) return true;
  }
  return false;
}

/** Call after a grant with slots. It ends the request's reservation, and may start those of the requests that it has overtaken. */
export function recordSlotGrant(pool: Pool, granted: Requester): void {
  const connections = connectionsOf(granted);
  granted.slotsPassedOver = 0;
  pool.reservingSlots.delete(granted);
  for (const { requesters } of allQueues(pool))
    for (const other of requesters) {
      if (compareRequesters(other, granted) >= 0) break;
      const isRival = connections.some((connection) => other.resources.slots?.[connection] !== undefined);
      if (isRival && ++other.slotsPassedOver >= SLOTS_PASSED_OVER_MAX) pool.reservingSlots.add(other);
    }
}

/** Whether one more container of the request would exceed a limit, counting only granted containers. */
export const areSlotsGranted = (pool: Pool, requester: Requester): boolean =>
  Object.entries(requester.resources.slots ?? {}).some(
    ([connection, limit]) => pool.slots.holdersOf(connection).filter(({ container }) => pool.containers.has(container)).length >= limit,
  );

/** Splits a key of `Resources.slots`. */
export function parseConnection(connection: string): { group: string; name: string } {
  const end = connection.lastIndexOf('/');
  return { group: connection.slice(0, end), name: connection.slice(end + 1) };
}
