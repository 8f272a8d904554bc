/** Sizes tasks by their input and by the cluster. A wrong size costs time, but never changes a row. */
import type { CoreLimits } from '../../master-contract.ts';
import type { Capacity, ContainerSize } from '../../sql-contract.ts';

export interface NodeUse extends ContainerSize {
  cpuUsed: number;
  memoryMiBUsed: number;
  coreLimits?: CoreLimits;
  lendsCores?: boolean;
}

export const NO_CAPACITY: Capacity = { slots: 1, cores: 1, slotMiB: 0, largest: { cpu: 1, memoryMiB: 0 } };

/** The slots include busy ones, so that the files of a result don't depend on what else runs. */
export function capacityOf(nodes: readonly NodeUse[], size: ContainerSize): Capacity {
  const slots = nodes.reduce((sum, node) => sum + slotsOf(node, size), 0);
  if (slots === 0) return NO_CAPACITY;
  const free = nodes.map((node) => ({
    cpu: Math.max(1, Math.floor(node.cpu - node.cpuUsed)),
    memoryMiB: node.memoryMiB - node.memoryMiBUsed,
  }));
  const [largest] = free.sort((a, b) => b.cpu - a.cpu || b.memoryMiB - a.memoryMiB);
  return {
    slots,
    cores: coresOf(nodes, size),
    slotMiB: Math.min(...nodes.map((node) => node.memoryMiB / Math.max(1, node.cpu))),
    largest: largest!,
    sharedCores: sharedCoresOf(nodes),
  };
}

const slotsOf = (node: NodeUse, { cpu, memoryMiB }: ContainerSize): number =>
  Math.floor(Math.min(node.cpu / cpu, node.memoryMiB / memoryMiB));

/** Fills the nodes with containers until their limits are used up. Each container takes the CPU time that it would get alone. */
function coresOf(nodes: readonly NodeUse[], size: ContainerSize): number {
  const left: CoreLimits = Object.assign({}, ...nodes.map((node) => node.coreLimits));
  let containers = 0;
  for (const node of nodes) {
    const { coreLimits = {} } = node;
    const names = Object.keys(coreLimits);
    const alone = Math.min(Math.ceil(size.cpu), ...Object.values(coreLimits));
    const taken = Math.min(slotsOf(node, size) * alone, ...names.map((name) => left[name]!));
    for (const name of names) left[name]! -= taken;
    containers += taken / alone;
  }
  return Math.max(1, Math.round(containers));
}

function sharedCoresOf(nodes: readonly NodeUse[]): number | undefined {
  const limits = nodes[0]!.coreLimits ?? {};
  if (!nodes.every((node) => node.lendsCores && JSON.stringify(node.coreLimits) === JSON.stringify(limits))) return undefined;
  const freeCpu = nodes.reduce((sum, node) => sum + node.cpu - node.cpuUsed, 0);
  return Math.floor(Math.min(freeCpu, ...Object.values(limits)));
}

/** Parquet can store a row in a few bits, which still takes time to process. */
export const workBytes = (bytes: number, rows: number): number => Math.max(bytes, 4 * rows);

/** The input that fits into a container. Hash tables take several times the size of their compressed rows. */
export const inputBytesFor = ({ memoryMiB }: ContainerSize): number => (memoryMiB * 2 ** 20) / 8;

/** Less input takes about as long as the start of its container. */
export const PART_BYTES_MIN = 8 << 20;

/** Enough instances to fill the slots, and to keep each below `partBytes`. The last wave of instances fills the slots too. */
export function instancesFor(bytes: number, partBytes: number, slots: number): number {
  const needed = Math.max(1, Math.ceil(bytes / partBytes));
  return Math.max(needed, Math.min(Math.ceil(needed / slots) * slots, Math.floor(bytes / PART_BYTES_MIN)));
}
