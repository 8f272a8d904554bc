import { RdsError } from '../contract.ts';

export interface Candidate {
  id: string;
  rack: string;
  hasCapacity: boolean;
  /** Memory that services use on the node. */
  usedMiB: number;
}

export interface NodeRequest {
  /** Nodes whose instance stays, and nodes whose instance is being removed. */
  staying: readonly string[];
  leaving: readonly string[];
  instances: number;
  cpu: number;
  memoryMiB: number;
}

/** Chooses nodes for a database's missing instances: other racks first, then the emptiest. `nodes`: those that are up. Errors: NoRoom. */
export function chooseNodes(nodes: readonly Candidate[], { staying, leaving, instances, cpu, memoryMiB }: NodeRequest): string[] {
  const size = `${cpu} cpu and ${memoryMiB} MiB of memory`;
  const taken = nodes.filter(({ id }) => staying.includes(id));
  const tooSmall = taken.find(({ hasCapacity }) => !hasCapacity);
  if (tooSmall) throw new RdsError('NoRoom', `${tooSmall.id} has no capacity for ${size}; see: feitian fuxi nodes`);
  const free = nodes.filter(({ id, hasCapacity }) => hasCapacity && !staying.includes(id) && !leaving.includes(id));
  const missing = instances - staying.length;
  if (free.length < missing) {
    const needed = `${missing} ${staying.length + leaving.length > 0 ? 'more ' : ''}${missing === 1 ? 'node' : 'nodes'}`;
    throw new RdsError(
      'NoRoom',
      `each instance needs a node of its own with ${size}: ${needed} needed, ${free.length} found; see: feitian fuxi nodes`,
    );
  }
  const inRack = ({ rack }: Candidate): number => taken.filter((each) => each.rack === rack).length;
  return Array.from({ length: missing }, () => {
    const best = free.sort((a, b) => inRack(a) - inRack(b) || a.usedMiB - b.usedMiB || (a.id < b.id ? -1 : 1)).shift()!;
    taken.push(best);
    return best.id;
  });
}
