/**
 * Explains to users why FuxiMaster does not grant a TaskMaster's request for containers. A request is limited by the maximum quota of its group and
 * of each ancestor (`group.path`), and waits if one of them reserves its remaining quota for another request. It also needs a node with enough
 * `capacity`, which is the node's total minus what Dayu's services use. A gang needs all its containers at once.
 */
import { quantity } from '../../../base/units.ts';
import type { Resources } from '../../contract.ts';
import { LEVEL_LABEL, withoutInternalLabels } from '../../labels-contract.ts';
import type { Group } from './groups.ts';
import { blockingReservationOf, constraintsOf, grantSizeOf, waitingRequesters } from './queues.ts';
import { countFitting, fits, shortages } from './resources.ts';
import { hasLabels, isSchedulable, type Labels, nodeAllows } from './shapes.ts';
import { awaitedConnections, parseConnection, tooSmallConnection, waitsForSlots } from './slots.ts';
import type { NodeAllocations, Pool, Requester } from './state.ts';

/** An explanation lists at most this many nodes: those that come closest to fitting. */
const NODES_NAMED_MAX = 4;

export interface WaitingRequest {
  taskWorkflowId: string;
  want: number;
  held: number;
  priority: number;
  why: string;
  neverFits?: true;
}

/** Lists each requester (a TaskMaster) that waits for containers, in scheduling order, with the reason as text for users. */
export function listWaitingRequests(pool: Pool): WaitingRequest[] {
  return waitingRequesters(pool).map((requester, index) => ({
    taskWorkflowId: requester.taskWorkflowId,
    want: requester.want,
    held: requester.containers.size,
    priority: requester.priority,
    why: whyWaiting(pool, requester, index + 1),
    ...(whyNeverFits(pool, requester) !== undefined && { neverFits: true }),
  }));
}

export function whyWaiting(pool: Pool, requester: Requester, position: number): string {
  const needs = `needs ${describe(requester.resources)}`;
  const holdsText = requester.containers.size > 0 ? `holds ${requester.containers.size} of ${requester.want}; ` : '';
  if (pool.recovering) return `${holdsText}${needs}; FuxiMaster has just started and waits for running tasks to report what they hold`;
  const all = [...pool.nodes.values()].filter(({ leaving }) => !leaving);
  if (all.length === 0) return `${holdsText}${needs}; the cluster has no nodes`;
  const nodes = all.filter(isSchedulable);
  if (nodes.length === 0) return `${holdsText}${needs}; no node takes new work: ${all[0]!.id}, because ${all[0]!.problem}`;
  const neverFitsReason = whyNeverFits(pool, requester);
  if (neverFitsReason !== undefined) return `${holdsText}${neverFitsReason}`;
  if (waitsForSlots(pool, requester)) return `${holdsText}${whyNoSlots(pool, requester)}`;
  const groupAtMaximum = requester.group.path.find((group) => !group.mayHave(requester.load, grantSizeOf(requester)));
  if (groupAtMaximum)
    return `${holdsText}${needs}${requester.gang ? ` for each of ${requester.want} instances at once` : ''}; ${maximumOf(groupAtMaximum)}, and has less than that left`;
  const favoredRequester = blockingReservationOf(requester);
  if (favoredRequester)
    return `${holdsText}${needs}; its group first gives ${favoredRequester.taskWorkflowId} what that needs of the maximum`;
  const largeNodes = nodes.filter((node) => fits(requester.resources, node.capacity) && nodeAllows(node, constraintsOf(requester)));
  if (largeNodes.length === 0)
    return `${holdsText}${needs}; the nodes that could run it are leaving or take no new work, so it waits for another`;
  const allowed = largeNodes.filter((node) => !requester.avoid.includes(node.id));
  if (allowed.length === 0)
    return `${holdsText}${needs}; it avoids ${formatNames(largeNodes.map((node) => node.id))}, and no other node is large enough`;
  if (requester.gang) {
    const fitting = allowed.reduce((sum, node) => sum + countFitting(requester.resources, node.free), 0);
    return `${holdsText}${needs} for each of ${requester.want} instances at once, and the nodes have free capacity for ${fitting} now; ${ordinal(position)} in line`;
  }
  const avoided = requester.avoid.length > 0 ? `; avoids ${formatNames(requester.avoid)}` : '';
  return `${holdsText}${needs}; ${describeClosestNodes(requester, allowed, freeOf)}${avoided}; ${ordinal(position)} in line`;
}

export function whyNoSlots(pool: Pool, requester: Requester): string {
  const wanted = grantSizeOf(requester);
  const reasons = awaitedConnections(pool, requester).map((connection) => {
    const [held, limit] = [pool.slots.count(connection), requester.resources.slots![connection]!];
    const reserved = held + wanted <= limit ? ', and an earlier request has reserved more' : '';
    return `${wanted === 1 ? 'a slot' : `${wanted} slots`} of the connection ${parseConnection(connection).name} (${held} of ${limit} in use${reserved})`;
  });
  return `needs ${reasons.join(' and ')}`;
}

const maximumOf = ({ name, settings }: Group): string =>
  `the group ${name} may use at most ${Object.entries(settings.max!)
    .map(([dimension, value]) => amount(dimension, value))
    .join(', ')}`;

/**
 * Explains why a request can't start until the cluster or its settings change: no node would fit it even when idle, or its group's maximum or a
 * connection's limit is too small.
 */
export function whyNeverFits(pool: Pool, requester: Requester): string | undefined {
  if (pool.recovering || pool.nodes.size === 0) return undefined;
  const { resources, labels, gang, want } = requester;
  const access = constraintsOf(requester);
  const needs = `needs ${describe(resources)}`;
  const connection = tooSmallConnection(requester);
  if (connection !== undefined)
    return `needs ${want} slots at once, but the connection ${parseConnection(connection).name} had ${resources.slots![connection]} when the job started, so it can never start`;
  const tooSmallGroup = groupTooSmallFor(requester);
  if (tooSmallGroup)
    return `${needs}${gang ? ` for each of ${want} instances at once` : ''}, but ${maximumOf(tooSmallGroup)}, so it can never start`;
  let fitting = 0;
  for (const node of pool.nodes.values()) {
    if (nodeAllows(node, access)) fitting += countFitting(resources, node.capacity);
    if (fitting >= (gang ? want : 1)) return undefined;
  }
  if (fitting > 0)
    return `${needs} for each of ${want} instances at once, but all nodes together have capacity for ${fitting}, so it waits for more nodes`;
  const labelled = [...pool.nodes.values()].filter((node) => hasLabels(node.labels ?? {}, labels));
  if (labelled.length === 0) return `${needs}, on a node with ${describeLabels(lackingLabels(pool, labels))}, and there is none`;
  const nodes = labelled.filter((node) => nodeAllows(node, access));
  if (nodes.length === 0)
    return `${needs}, but ${formatNames(labelled.map(({ id }) => id))} ${labelled.length === 1 ? 'is' : 'are'} reserved for other groups`;
  if (nodes.some(({ services }) => services && fits(resources, services.nodeTotal)))
    return `${needs}, but services take too much of each node that is large enough; see: feitian dayu ps`;
  return `${needs}: more than any node has, so it waits for one to join (${describeClosestNodes(requester, nodes, capacityOf)})`;
}

/** A group whose maximum is less than one grant of the request. */
export const groupTooSmallFor = ({ group, load, gang, want }: Requester): Requester['group'] | undefined =>
  group.path.find((part) => !part.couldHave(load, gang ? want : 1));

/** The task's own labels, and those of Feitian only if they can be the reason. */
function lackingLabels({ nodes }: Pool, labels: Labels): Labels {
  const own = withoutInternalLabels(labels);
  const { [LEVEL_LABEL]: _, ...ofAnyLevel } = labels;
  const isOffered = (wanted: Labels): boolean => [...nodes.values()].some((node) => hasLabels(node.labels ?? {}, wanted));
  return [own, ofAnyLevel].find((wanted) => !isOffered(wanted)) ?? labels;
}

function describeLabels(wanted: Labels): string {
  const { 'feitian.fence': sandbox, 'feitian.sources': git, [LEVEL_LABEL]: level } = wanted;
  const named = Object.entries(withoutInternalLabels(wanted)).map(([name, value]) => `${name}=${value}`);
  return [
    ...(git ? ['Git (install it, and restart the node)'] : []),
    ...(sandbox ? ['a sandbox (its Tubo runs as root with --sandbox, has "unshare", and has its data outside /tmp)'] : []),
    ...(level ? ["the cluster's version of Feitian"] : []),
    ...(named.length > 0 ? [`the label ${named.join(' and ')}`] : []),
  ].join(' and ');
}

const freeOf = (node: NodeAllocations): Resources => node.free;
const capacityOf = (node: NodeAllocations): Resources => node.capacity;

/** Names the nodes that lack the least: "node-1 has cpu 1 free, node-2 has cpu 0.5 free, 7 other nodes have no more". */
function describeClosestNodes(requester: Requester, nodes: NodeAllocations[], measure: (node: NodeAllocations) => Resources): string {
  const { resources } = requester;
  const word = measure === capacityOf ? 'in total' : 'free';
  const measured = nodes.map((node) => {
    const short = shortages(resources, measure(node));
    return { id: node.id, short, gap: Math.max(0, ...short.map(({ wanted, has }) => (wanted - has) / wanted)) };
  });
  measured.sort((a, b) => a.gap - b.gap || (a.id < b.id ? -1 : 1));
  const named = measured.slice(0, NODES_NAMED_MAX).map(({ id, short }) => {
    if (short.length === 0) return `${id} has free capacity but is kept for a larger request`;
    return `${id} has ${short.map(({ dimension, has }) => `${amount(dimension, Math.max(0, has))}`).join(' and ')} ${word}`;
  });
  const others = measured.length - named.length;
  return [...named, ...(others > 0 ? [`${quantity(others, 'other node has', 'other nodes have')} no more`] : [])].join(', ');
}

function describe({ cpu, memoryMiB, virtual }: Resources): string {
  const parts = [amount('cpu', cpu), amount('memoryMiB', memoryMiB)];
  for (const [name, value] of Object.entries(virtual)) if (value > 0) parts.push(amount(name, value));
  return parts.join(', ');
}

function amount(dimension: string, value: number): string {
  const rounded = Number(value.toFixed(3));
  return dimension === 'memoryMiB' ? `${rounded} MiB` : `${dimension} ${rounded}`;
}

const formatNames = (names: readonly string[]): string =>
  names.length <= NODES_NAMED_MAX
    ? names.join(', ')
    : `${names.slice(0, NODES_NAMED_MAX).join(', ')} and ${quantity(names.length - NODES_NAMED_MAX, 'other')}`;

function ordinal(n: number): string {
  const teens = n % 100 >= 11 && n % 100 <= 13;
  const ending = teens ? 'th' : (['th', 'st', 'nd', 'rd'][n % 10] ?? 'th');
  return `${n}${ending}`;
}
