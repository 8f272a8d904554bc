/**
 * Chooses the nodes for the replicas of a new chunk.
 *
 * Criteria, in this order: nodes with enough space; no node twice; as many different racks as possible, so that losing one rack never loses a chunk
 * if another rack had space; within a rack, as many different hosts as possible, because all chunk servers of a host fail together; the first replica
 * on the writer's own host, which saves network traffic; emptier and less busy nodes.
 *
 * The last choice is random, weighted by free bytes, because always choosing the emptiest node would send it all new chunks of the cluster. A node
 * with twice the space gets twice as many. A busy node's weight is lower: half, at `BUSY_HALVING` running operations per disk. The count of
 * operations is some seconds old, so it only shifts the probabilities.
 */
import type { Random } from '../../base/random.ts';
import type { FileKind } from './states.ts';

export interface PlacementNode {
  id: string;
  rack: string;
  /** The node's host. Nodes on one host fail together. @default the node itself */
  machine?: string;
  /** Free space on all its disks. */
  freeBytes: number;
  /** The largest free space on a single disk: a chunk is always on one disk. @default freeBytes */
  chunkRoomBytes?: number;
  /** Free space for chunks of random-access files, which are all on one disk. @default as for other chunks */
  randomFreeBytes?: number;
  /** Average number of running operations per disk. @default 0 */
  busy?: number;
  draining?: boolean;
}

export interface PlacementRequest {
  replicas: number;
  chunkBytes: number;
  preferNode?: string;
  exclude?: readonly string[];
  /** Existing replicas of the chunk. */
  beside?: readonly ReplicaLocation[];
  /** Kind of the file: chunks of random-access files (`random`) have their own disk. @default 'append' */
  kind?: FileKind;
}

interface ReplicaLocation {
  rack: string;
  machine?: string;
  id?: string;
}

/** `noSpace`: there are servers, but their disks are full; `noServer`: all servers are down, excluded or draining. */
export type Placement = { kind: 'placed'; nodes: string[] } | { kind: 'noSpace' } | { kind: 'noServer' };

/** About the number of running operations with which a disk reaches its full speed. */
const BUSY_HALVING = 16;

export function placeReplicas(nodes: readonly PlacementNode[], request: PlacementRequest, random: Random): Placement {
  let candidates = nodesWithSpace(nodes, request);
  if (candidates.length === 0) return { kind: nodes.some((node) => isEligible(node, request)) ? 'noSpace' : 'noServer' };

  const chosen: PlacementNode[] = [];
  while (chosen.length < request.replicas && candidates.length > 0) {
    const preferred = chosen.length === 0 ? candidates.find((node) => node.id === request.preferNode) : undefined;
    const node = preferred ?? pickWeighted(leastCrowded(candidates, [...(request.beside ?? []), ...chosen]), random);
    chosen.push(node);
    candidates = candidates.filter((other) => other !== node);
  }
  return { kind: 'placed', nodes: chosen.map((node) => node.id) };
}

/** Returns the nodes on which one more replica is as far from the others as possible; all are equally good. */
export function bestTargets(nodes: readonly PlacementNode[], request: Omit<PlacementRequest, 'replicas'>): PlacementNode[] {
  return leastCrowded(nodesWithSpace(nodes, request), request.beside ?? []);
}

/** Nodes that can take the chunk, with their free space for its kind. Chunks grow, so a node without space for a full one counts as full. */
export function nodesWithSpace(
  nodes: readonly PlacementNode[],
  request: Pick<PlacementRequest, 'chunkBytes' | 'exclude' | 'kind'>,
): PlacementNode[] {
  const seen = request.kind === 'random' ? nodes.map(withRandomFileSpace) : nodes;
  return seen.filter((node) => isEligible(node, request) && (node.chunkRoomBytes ?? node.freeBytes) >= request.chunkBytes);
}

function withRandomFileSpace({ chunkRoomBytes, ...node }: PlacementNode): PlacementNode {
  return { ...node, freeBytes: node.randomFreeBytes ?? chunkRoomBytes ?? node.freeBytes };
}

function isEligible({ id, draining }: PlacementNode, { exclude }: Pick<PlacementRequest, 'exclude'>): boolean {
  return !draining && !exclude?.includes(id);
}

/** The nodes in racks with the fewest replicas of the chunk, and among them those on hosts with the fewest. */
function leastCrowded(candidates: PlacementNode[], taken: readonly ReplicaLocation[]): PlacementNode[] {
  const inRacks = leastUsed(candidates, (node) => taken.filter(({ rack }) => rack === node.rack).length);
  return leastUsed(inRacks, (node) => taken.filter((other) => hostOf(other) === hostOf(node)).length);
}

function leastUsed(candidates: PlacementNode[], uses: (node: PlacementNode) => number): PlacementNode[] {
  const counts = candidates.map(uses);
  const fewest = Math.min(...counts);
  return candidates.filter((_, i) => counts[i] === fewest);
}

function hostOf({ machine, id }: ReplicaLocation): string | undefined {
  return machine ?? id;
}

function weightOf({ freeBytes, busy = 0 }: PlacementNode): number {
  return freeBytes / (1 + busy / BUSY_HALVING);
}

export function pickWeighted(candidates: readonly PlacementNode[], random: Random): PlacementNode {
  const total = candidates.reduce((sum, node) => sum + weightOf(node), 0);
  let draw = random.next() * total;
  for (const node of candidates) {
    draw -= weightOf(node);
    if (draw < 0) return node;
  }
  return candidates.at(-1)!;
}
