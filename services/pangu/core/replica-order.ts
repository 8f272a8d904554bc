import type { Random } from '../../base/random.ts';

/** Distance of a replica from the reader: on the same node, on the same host (`machine`), in the same rack, or elsewhere. */
export const DISTANCES = ['node', 'machine', 'rack', 'elsewhere'] as const;
export type Distance = (typeof DISTANCES)[number];

export interface NodeLocation {
  id: string;
  rack: string;
  /** The node's host. @default the node itself */
  machine?: string;
}

export function distanceOf(from: NodeLocation, to: NodeLocation): Distance {
  if (from.id === to.id) return 'node';
  if ((from.machine ?? from.id) === (to.machine ?? to.id)) return 'machine';
  return from.rack === to.rack ? 'rack' : 'elsewhere';
}

/**
 * The order in which a reader on the node `own` tries replicas: nearest first, at random among equally near ones to distribute the load, and servers
 * that failed or hung recently last.
 */
export function orderReplicas<R extends { node: string; distance?: Distance | undefined }>(
  replicas: readonly R[],
  options: { own?: string; failed: (node: string) => boolean; random: Random },
): R[] {
  const far = DISTANCES.length - 1;
  const distance = (replica: R): number =>
    replica.node === options.own ? 0 : replica.distance === undefined ? far : DISTANCES.indexOf(replica.distance);
  const rank = (replica: R): number =>
    (options.failed(replica.node) ? DISTANCES.length : 0) + distance(replica) + options.random.next() * 0.5;
  return replicas
    .map((replica) => ({ replica, rank: rank(replica) }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ replica }) => replica);
}
