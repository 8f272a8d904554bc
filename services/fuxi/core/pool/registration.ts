import type { Resources } from '../../contract.ts';
import type { CoreLimits } from '../../master-contract.ts';
import { subtractResources, TOLERANCE } from './resources.ts';
import type { PoolNode } from './state.ts';

/** The record with which a Tubo announces its node in Nuwa, as JSON. FuxiMaster reads the node's resources and labels from `attributes`. */
export interface TuboRegistration {
  instance: string;
  node?: string | undefined;
  rack?: string | undefined;
  attributes: Record<string, string | number | boolean>;
}

/** Attributes `virtual.<name>` are amounts of virtual resources (any that an operator defines), and `label.<name>` are node labels. */
const VIRTUAL = 'virtual.';
const LABEL = 'label.';
/** Prefix of the attributes with the resources that services use on the node. */
const SERVICES = 'services.';
const CORES = 'cores.';

export function attributesOf(
  virtual: Readonly<Record<string, number>>,
  labels: Readonly<Record<string, string>>,
): Record<string, string | number> {
  return Object.fromEntries([
    ...Object.entries(virtual).map(([name, amount]) => [VIRTUAL + name, amount]),
    ...Object.entries(labels).map(([name, value]) => [LABEL + name, value]),
  ]);
}

export const attributesOfServices = ({ cpu, memoryMiB }: ServicesUsage): Record<string, number> => ({
  [`${SERVICES}cpu`]: cpu,
  [`${SERVICES}memoryMiB`]: memoryMiB,
});

export const attributesOfCores = (limits: CoreLimits): Record<string, number> =>
  Object.fromEntries(Object.entries(limits).map(([name, cores]) => [CORES + name, cores]));

/** Total resources that the instances of Dayu's services use on a node. */
export type ServicesUsage = Pick<Resources, 'cpu' | 'memoryMiB'>;

/**
 * What services leave for jobs of the node's total capacity. CPU is rounded up, because jobs can use the rest of a core that a service partly uses.
 * Otherwise a small service would keep a one-cpu container off a single-core node.
 */
export function capacityForJobs(nodeTotal: Resources, services: ServicesUsage): Resources {
  const left = subtractResources(nodeTotal, { ...services, virtual: {} });
  return { ...left, cpu: Math.min(nodeTotal.cpu, Math.max(0, Math.ceil(left.cpu - TOLERANCE))), memoryMiB: Math.max(0, left.memoryMiB) };
}

/** Converts a registration to the scheduler's node, or returns a string that says why it is invalid. `incarnation` identifies this start of Tubo. */
export function nodeOfRegistration({ instance, node, rack, attributes }: TuboRegistration, incarnation: string): PoolNode | string {
  const { cpu, memoryMiB, leaving, problem } = attributes;
  if (typeof cpu !== 'number' || !(cpu > 0)) return 'its attribute cpu is not a number above 0';
  if (typeof memoryMiB !== 'number' || !(memoryMiB > 0)) return 'its attribute memoryMiB is not a number above 0';
  const virtual: Record<string, number> = {};
  const coreLimits: CoreLimits = {};
  const labels: Record<string, string> = {};
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith(VIRTUAL) && typeof value === 'number') virtual[name.slice(VIRTUAL.length)] = value;
    if (name.startsWith(CORES) && numberOf(value) > 0) coreLimits[name.slice(CORES.length)] = numberOf(value);
    if (name.startsWith(LABEL)) labels[name.slice(LABEL.length)] = String(value);
  }
  const nodeTotal = { cpu, memoryMiB, virtual };
  const services = { cpu: numberOf(attributes[`${SERVICES}cpu`]), memoryMiB: numberOf(attributes[`${SERVICES}memoryMiB`]) };
  return {
    id: node ?? instance,
    rack: rack ?? '',
    incarnation,
    capacity: capacityForJobs(nodeTotal, services),
    ...(services.memoryMiB > 0 ? { services: { ...services, nodeTotal } } : {}),
    labels,
    ...(Object.keys(coreLimits).length > 0 ? { coreLimits, lendsCores: attributes.lendsCores === true } : {}),
    leaving: leaving === true,
    ...(typeof problem === 'string' ? { problem } : {}),
  };
}

const numberOf = (value: unknown): number => (typeof value === 'number' ? value : 0);
