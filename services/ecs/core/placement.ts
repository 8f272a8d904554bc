/** Chooses the engine (KVM, container or emulation) and the nodes for guests that are created, restarted or migrated. */
import { formatBytes } from '../../base/units.ts';
import { EcsError, ENGINES, type Engine, type Kind, kindOf, MIB } from '../contract.ts';
import type { NodeCapabilities } from '../keeper-contract.ts';
import { V3_MODEL_SUFFIX } from './qemu-arguments.ts';
import { OVERHEAD_MIB } from './service.ts';

export interface Candidate {
  id: string;
  rack: string;
  /** How many guests of the requested size Fuxi can place on the node. */
  room: number;
  /** Memory that services use on the node. */
  usedMiB: number;
  /** Why the node accepts no new work. */
  problem?: string | undefined;
}
export type ProbedNode = Candidate & NodeCapabilities;

export interface PlacementRequest {
  /** Acceptable engines, in order of preference. */
  engines: readonly Engine[];
  count: number;
  cpu: number;
  memoryMiB: number;
  /** The VM model (QEMU version and processor) that the target of a live migration must offer. */
  model?: string | undefined;
  /** Nodes and racks of the other guests in the same group. */
  siblings: readonly { node: string; rack: string }[];
}

/** The engines that can boot a disk. Errors: BadImage. */
export function enginesFor(origin: string, disk: { isBootable: boolean; root?: unknown }, kind: Kind | undefined): Engine[] {
  const kinds = [...(disk.isBootable ? ['vm'] : []), ...(disk.root ? ['container'] : [])];
  if (kind && !kinds.includes(kind)) {
    const why =
      kind === 'vm' ? 'has no boot loader, so it runs only as a container' : 'has no ext4 file system as its root, so it runs only as a vm';
    throw new EcsError('BadImage', `${origin} ${why}`);
  }
  return ENGINES.filter((engine) => (kind ? [kind] : kinds).includes(kindOf(engine)));
}

/** The engines that an existing guest may restart with. It keeps its kind, and never falls back from KVM to emulation, which is ten times slower. */
export const enginesForRestart = (engine: Engine): Engine[] => (engine === 'emulation' ? ['kvm', engine] : [engine]);

const ENGINE_TEXT: Record<Engine, string> = { kvm: 'a vm with KVM', container: 'a container', emulation: 'a vm without KVM' };

/**
 * Picks the best engine that any node supports, even if those nodes are full: lack of capacity is no reason for a slower guest. Then picks the racks
 * and nodes with the fewest siblings, and the least used memory. A node's `lacks` says why it can't run an engine. Errors: ProgramMissing, NoRoom.
 */
export function placeGuests(nodes: readonly ProbedNode[], wanted: PlacementRequest): { engine: Engine; nodes: string[] } {
  const { engines, count, cpu, memoryMiB, model, siblings } = wanted;
  if (nodes.length === 0) throw new EcsError('NoRoom', 'no node is up that it could go to; see: feitian fuxi nodes');
  const engine = engines.find((each) => nodes.some(({ lacks }) => lacks[each] === undefined));
  if (!engine) throw new EcsError('ProgramMissing', `no node can run it. ${whatIsMissing(nodes, engines)}`);
  const fits = (offered: string | undefined): boolean => model === undefined || offered === model || offered === model + V3_MODEL_SUFFIX;
  const eligible = nodes.filter(({ lacks, models }) => lacks[engine] === undefined && fits(models[engine]));
  if (eligible.length === 0)
    throw new EcsError('NoRoom', 'a running vm moves only to a node with the same QEMU and processor, and there is none');

  const taken = [...siblings];
  const chosen: string[] = [];
  const inRack = ({ rack }: Candidate): number => taken.filter((each) => each.rack === rack).length;
  const onNode = ({ id }: Candidate): number => taken.filter(({ node }) => node === id).length;
  while (chosen.length < count) {
    const [best] = eligible
      .filter(({ id, room }) => chosen.filter((each) => each === id).length < room)
      .sort((a, b) => inRack(a) - inRack(b) || onNode(a) - onNode(b) || a.usedMiB - b.usedMiB || (a.id < b.id ? -1 : 1));
    if (!best) {
      const size = `${cpu} cpu and ${formatBytes((memoryMiB + OVERHEAD_MIB) * MIB)} of memory`;
      const found = count > 1 ? `there is capacity for ${chosen.length} of ${count} guests` : 'there is no capacity for a guest';
      const where = eligible.map(({ id, problem }) => (problem ? `${id} (${problem})` : id)).join(', ');
      throw new EcsError('NoRoom', `${found} with ${size} on ${where}; see: feitian fuxi nodes`);
    }
    chosen.push(best.id);
    taken.push({ node: best.id, rack: best.rack });
  }
  return { engine, nodes: chosen };
}

/** Explains what the nodes lack, in one sentence per engine. */
export function whatIsMissing(nodes: readonly ProbedNode[], engines: readonly Engine[]): string {
  const sentence = (engine: Engine): string => {
    const reasons = [...new Set(nodes.map(({ lacks }) => lacks[engine]))];
    const nodesWith = (reason: string | undefined): string[] => nodes.filter(({ lacks }) => lacks[engine] === reason).map(({ id }) => id);
    const each = reasons.length === 1 ? reasons : reasons.map((reason) => `on ${nodesWith(reason).slice(0, 5).join(', ')}, ${reason}`);
    return `For ${ENGINE_TEXT[engine]}: ${each.join('; ')}.`;
  };
  return engines.map(sentence).join(' ');
}
