/**
 * Chooses the next under-replicated chunk to copy, its source and its target. Chunks with the fewest readable replicas come first, and among them the
 * oldest. Each node takes part in a limited number of copies at once, and is busy at that limit. If all nodes that have a chunk are busy, a later
 * chunk is chosen, so that no disk is idle. The same happens if all nodes in the preferred target rack are busy, so that the chunk does not get two
 * replicas in one rack.
 */
import type { Random } from '../../base/random.ts';
import { bestTargets, nodesWithSpace, type PlacementNode, pickWeighted } from './placement.ts';
import type { FileKind } from './states.ts';

export interface UnderReplicatedChunk {
  chunk: string;
  length: number;
  /** Free space that a server needs to take a replica. @default length */
  roomBytes?: number;
  kind?: FileKind;
  /** All nodes with a replica, whether they are up or not. */
  nodes: string[];
}

export interface PickedCopy {
  chunk: string;
  length: number;
  source: string;
  to: string;
}

/** Separates chunks that fit on no server (`short`), because disks are nearly full. They must not block the others. */
export function splitByFreeSpace<L extends UnderReplicatedChunk>(
  underReplicated: readonly L[],
  servers: readonly PlacementNode[],
): { fitting: L[]; short: L[] } {
  const fits = ({ length, roomBytes = length, kind, nodes }: L): boolean =>
    nodesWithSpace(servers, { chunkBytes: roomBytes, exclude: nodes, kind }).length > 0;
  return { fitting: underReplicated.filter(fits), short: underReplicated.filter((chunk) => !fits(chunk)) };
}

/** `pickCopy` considers only this many chunks from the front of the list. */
const SCAN_MAX = 100;

export function pickCopy(
  underReplicated: readonly UnderReplicatedChunk[],
  servers: readonly PlacementNode[],
  busy: ReadonlyMap<string, number>,
  copiesPerNode: number,
  random: Random,
): PickedCopy | undefined {
  const copiesOn = (id: string): number => busy.get(id) ?? 0;
  const free = servers.filter(({ id }) => copiesOn(id) < copiesPerNode);
  if (free.length < 2) return undefined;
  for (const { chunk, length, roomBytes = length, kind, nodes } of underReplicated.slice(0, SCAN_MAX)) {
    const sources = free.filter(({ id }) => nodes.includes(id));
    if (sources.length === 0) continue;
    const source = sources.reduce((least, each) => (copiesOn(each.id) < copiesOn(least.id) ? each : least));
    const beside = servers.filter(({ id }) => nodes.includes(id));
    const targets = bestTargets(servers, { chunkBytes: roomBytes, exclude: nodes, beside, kind }).filter(
      ({ id }) => copiesOn(id) < copiesPerNode,
    );
    if (targets.length > 0) return { chunk, length, source: source.id, to: pickWeighted(targets, random).id };
  }
  return undefined;
}

/** Chooses a replica to move out of a rack that has two of this chunk. Returns undefined if no other rack can take one. */
export function pickMoveToOtherRack(
  { length, roomBytes = length, kind, nodes }: UnderReplicatedChunk,
  servers: readonly PlacementNode[],
  random: Random,
): { from: string; to: string } | undefined {
  const holders = servers.filter(({ id }) => nodes.includes(id));
  const sharing = holders.filter((one) => holders.some((other) => other !== one && other.rack === one.rack));
  // Choose at random: free space is reported with a delay, so always choosing the fullest server would move too much off it.
  const from = sharing[random.int(sharing.length)];
  if (!from) return undefined;
  const beside = holders.filter((other) => other !== from);
  const targets = bestTargets(servers, { chunkBytes: roomBytes, exclude: nodes, beside, kind });
  const inOtherRacks = targets.filter(({ rack }) => beside.every((other) => other.rack !== rack));
  return inOtherRacks.length === 0 ? undefined : { from: from.id, to: pickWeighted(inOtherRacks, random).id };
}
