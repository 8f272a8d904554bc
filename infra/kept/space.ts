/** Sums up the disk space of the nodes. Nodes of a local cluster can share a disk, which counts once. */
import { statSync } from 'node:fs';
import type { NodeSpace } from '../../services/pangu/contract.ts';
import { KEPT_KINDS, type KeptSpace, keptBytesOf } from '../../services/pangu/kept-contract.ts';
import { formatBytes } from '../terminal/units.ts';

export interface Space {
  /** Size of the usable disks on nodes that are up. */
  totalBytes: number;
  /** Bytes of replicas on all nodes. */
  panguBytes: number;
  /** Space for new chunks. Nodes that are down or draining have none. */
  freeBytes: number;
  nodes: NodeSpace[];
  /** The parts of `panguBytes`, if a worker has measured them. */
  liveBytes?: number;
  keptBytes?: KeptSpace['bytes'];
}

/** Identifies the block devices of a node on this host. Nodes with the same devices share their space. */
export function localDevices({ node, disks }: NodeSpace): string {
  const devices = disks
    .filter(({ state }) => state === 'healthy')
    .map(({ path }) => statSync(path, { throwIfNoEntry: false })?.dev ?? node);
  return devices.length === 0 ? node : [...new Set(devices)].sort().join();
}

export function sumSpace(nodes: NodeSpace[], devicesOf = ({ node }: NodeSpace): string => node): Space {
  const distinct = (list: NodeSpace[]): NodeSpace[] => [...new Map(list.map((node) => [devicesOf(node), node])).values()];
  const sum = (list: NodeSpace[], of: (node: NodeSpace) => number): number => list.reduce((total, node) => total + of(node), 0);
  const up = nodes.filter((node) => node.up);
  return {
    totalBytes: sum(distinct(up), ({ totalBytes }) => totalBytes),
    panguBytes: sum(nodes, ({ bytes }) => bytes),
    freeBytes: sum(distinct(up.filter(({ draining }) => !draining)), ({ freeBytes }) => freeBytes),
    nodes,
  };
}

export const withKept = (space: Space, kept: KeptSpace['bytes'] | undefined): Space =>
  kept ? { ...space, liveBytes: Math.max(0, space.panguBytes - keptBytesOf(kept)), keptBytes: kept } : space;

export function describeKept(bytes: KeptSpace['bytes']): string {
  const parts = Object.entries(KEPT_KINDS).flatMap(([kind, name]) => (bytes[kind] ? `${name} ${formatBytes(bytes[kind])}` : []));
  return `${formatBytes(keptBytesOf(bytes))}${parts.length > 0 ? ` (${parts.join(', ')})` : ''}`;
}
