/**
 * Plans a rollout: which nodes change, in which order. `input` has the nodes that are up, the *placements* (the version that each node runs; `found`
 * says whether all, some or none of its instances run) and, if Fuxi chooses the nodes, their `assignment` of instances.
 *
 * Racks are failure domains, and a wave never spans several racks. So a bad release in one wave can affect at most one rack, and the next rack starts
 * only when the previous one is done. The canary comes first, in the first rack with nodes to change.
 *
 * Properties of every plan, which the workflow only executes:
 * 1. Each target is in exactly one step, or in `unchanged`.
 * 2. The nodes of a wave are in one rack. There is at least one, and at most `canary` or `waveSize`.
 * 3. Canary waves come before all others and have min(canary, all steps) nodes in total.
 * 4. 1 ≤ maxUnavailable ≤ targets.
 * 5. If the application has volumes, nodes that lose instances change first, so that the others can take over the volumes.
 */
import { DayuError, type Instances, NO_VERSION, type Placement, type Rollout, type RolloutPlan } from '../contract.ts';
import type { PlannerInput } from '../master-contract.ts';
import { resolveCount } from './rollout.ts';

type Node = PlannerInput['nodes'][number];
export type Wave = RolloutPlan['waves'][number];

/** @throws DayuError UnknownNode, with the existing nodes; InvalidRollout if there are no nodes; NoRoom */
export function plan(rollout: Rollout, input: PlannerInput): RolloutPlan {
  if (rollout.stop) return planStop(rollout, input);
  const placements = new Map(input.placements.map((placement) => [placement.node, placement]));
  const { assignment } = input;
  const targets = assignment ? assignedNodes(rollout, input) : targetsOf(rollout, input);
  const runsAlready = ({ id }: Node): boolean =>
    !rollout.restart && runsDeployment(placements.get(id), input) && haveSameCounts(placements.get(id)?.instances, assignment?.[id]);
  const hasVolumes = Object.values(input.deployment.release.descriptor.roles).some(({ volumes }) => volumes !== undefined);
  const releasesVolumes = ({ id }: Node): boolean => hasVolumes && hasMoreOfAnyRole(placements.get(id)?.instances, assignment?.[id]);
  const all = targets.filter((node) => !runsAlready(node));
  const changing = [...all.filter(releasesVolumes), ...all.filter((node) => !releasesVolumes(node))];

  const canaries = changing.slice(0, rollout.canary);
  const others = changing.slice(rollout.canary);
  const waveSize = resolveCount(rollout.waveSize, targets.length, 'up');
  const step = ({ id }: Node) => {
    const from = placements.get(id)?.version;
    return { node: id, ...(from === undefined ? {} : { from }), to: rollout.version };
  };
  const wavesOf = (kind: Wave['kind'], nodes: Node[], size: number, because: (wave: Node[], rack: Node[]) => string): Wave[] =>
    byRack(nodes).flatMap(([rack, members]) =>
      slices(members, size).map((wave) => ({ kind, rack, steps: wave.map(step), because: because(wave, members) })),
    );
  const total = targets.length;
  const sizeText = typeof rollout.waveSize === 'string' ? `${rollout.waveSize} of ${total}` : `${rollout.waveSize}`;
  const vacated = assignment ? input.nodes.filter(({ id }) => placements.has(id) && !assignment[id]) : [];
  // Placements on nodes that are down. A node with an assignment is not lost: it came back after the nodes were listed, and keeps what it runs.
  const lost = assignment ? input.placements.filter(({ node }) => !assignment[node] && !input.nodes.some(({ id }) => id === node)) : [];
  const removals = byRack(vacated).map(([rack, nodes]): Wave => {
    const steps = nodes.map(({ id }) => ({ node: id, from: placements.get(id)!.version, to: NO_VERSION }));
    return { kind: 'wave', rack, steps, because: 'no instance is needed there any more' };
  });
  const rackNote = (rack: Node[], kind: string): string => `${rack.length} of ${total} targets are ${kind} in ${rack[0]!.rack}`;
  const laterWaves = (nodes: Node[]): Wave[] =>
    wavesOf(
      'wave',
      nodes,
      waveSize,
      (_wave, rack) => `${rackNote(rack, 'left')}; a wave has at most ${waveSize} nodes (${sizeText}), all in one rack`,
    );
  return {
    application: rollout.application,
    version: rollout.version,
    waves: [
      ...(hasVolumes ? removals : []),
      ...wavesOf(
        'canary',
        canaries,
        Math.max(1, canaries.length),
        (wave) => `${wave.length} of ${total} targets first, to test ${rollout.version} before the other targets get it`,
      ),
      ...laterWaves(others.filter(releasesVolumes)),
      ...laterWaves(others.filter((node) => !releasesVolumes(node))),
      ...(hasVolumes ? [] : removals),
    ],
    unchanged: targets.filter(runsAlready).map(({ id }) => id),
    ...(lost.length > 0 ? { lost: lost.map(({ node }) => node) } : {}),
    maxUnavailable: resolveCount(rollout.maxUnavailable, total, 'down'),
  };
}

/** Plans a stop. Nothing starts, so a whole rack changes at once. A node that is down is skipped; it starts its instances when it is back. */
function planStop({ application, version }: Rollout, { nodes, placements }: PlannerInput): RolloutPlan {
  const nodesUp = placements.flatMap((placement) => {
    const node = nodes.find(({ id }) => id === placement.node);
    return node ? [{ ...node, placement }] : [];
  });
  const running = nodesUp.filter(({ placement }) => placement.found !== 'none');
  return {
    application,
    version,
    waves: byRack(running).map(([rack, members]) => ({
      kind: 'wave',
      rack,
      steps: members.map(({ id, placement }) => ({ node: id, from: placement.version, to: NO_VERSION })),
      because: 'all instances are to end',
    })),
    unchanged: nodesUp.filter((each) => !running.includes(each)).map(({ id }) => id),
    maxUnavailable: Math.max(1, running.length),
  };
}

/** The nodes that Fuxi chose. Instances that fit nowhere (`missing`) are an error, unless some fit and a node is down or `partly` is set. */
function assignedNodes(
  { application, targets, partly }: Rollout,
  { nodes, placements, assignment = {}, missing = {} }: PlannerInput,
): Node[] {
  if (targets)
    throw new DayuError(
      'InvalidRollout',
      `${application} says how many instances it needs, and Fuxi chooses their nodes; leave out "targets"`,
    );
  const unplaced = Object.entries(missing).filter(([, count]) => count > 0);
  const areAllUp = placements.every(({ node }) => nodes.some(({ id }) => id === node));
  if (unplaced.length > 0 && ((areAllUp && !partly) || Object.keys(assignment).length === 0)) {
    const counts = unplaced.map(([role, count]) => `${count} of ${role}`).join(' and ');
    throw new DayuError('NoRoom', `no node has capacity for ${counts}; see "resources" in the package, and: feitian fuxi nodes`);
  }
  return sorted(nodes.filter(({ id }) => assignment[id]));
}

const hasMoreOfAnyRole = (a: Instances = {}, b: Instances = {}): boolean =>
  Object.entries(a).some(([role, count]) => count > (b[role] ?? 0));

function haveSameCounts(a: Instances | undefined, b: Instances | undefined): boolean {
  const text = (counts: Instances = {}): string => JSON.stringify(Object.entries(counts).sort());
  return text(a) === text(b);
}

/** The targets in the order in which they are changed: by rack, and by name within a rack. */
function targetsOf({ application, targets }: Rollout, { nodes, placements }: PlannerInput): Node[] {
  const nodesUp = new Map(nodes.map((node) => [node.id, node]));
  const racks = new Set(nodes.map(({ rack }) => rack));
  const known = nodes.map(({ id }) => id).sort(compareNames);
  const unknown = (message: string): DayuError =>
    new DayuError('UnknownNode', `${message}; ${known.length > 0 ? `the nodes are ${known.join(', ')}` : 'the cluster has no nodes'}`, {
      details: { nodes: known },
    });

  const wanted = new Set<string>();
  if (targets) {
    for (const rack of targets.racks ?? []) if (!racks.has(rack)) throw unknown(`no node is in rack ${rack}`);
    for (const node of nodes) if (targets.racks?.includes(node.rack)) wanted.add(node.id);
    for (const id of targets.nodes ?? []) wanted.add(id);
  } else {
    for (const { node } of placements) wanted.add(node);
    if (wanted.size === 0) for (const { id } of nodes) wanted.add(id);
  }
  const missing = [...wanted].filter((id) => !nodesUp.has(id)).sort(compareNames);
  if (missing.length > 0)
    throw unknown(
      targets
        ? `${namesWithVerb(missing)} not up`
        : `${application} runs on ${missing.join(', ')}, but ${namesWithVerb(missing)} not up: name the target nodes, or start ${missing.length > 1 ? 'them' : 'it'} again`,
    );
  if (wanted.size === 0) throw unknown('there is no node to run it on');
  return sorted([...wanted].map((id) => nodesUp.get(id)!));
}

const sorted = (nodes: Node[]): Node[] => nodes.sort((a, b) => compareNames(a.rack, b.rack) || compareNames(a.id, b.id));

const namesWithVerb = (nodes: string[]): string => `${nodes.join(', ')} ${nodes.length > 1 ? 'are' : 'is'}`;

/** Whether a node already runs the wanted release and configuration. `settled` is false until its instances have been healthy once. */
function runsDeployment(placement: Placement | undefined, { deployment, stopped }: PlannerInput): boolean {
  if (!placement || stopped || placement.settled === false || (placement.found ?? 'all') !== 'all') return false;
  return placement.version === deployment.release.version && placement.configuration === deployment.configuration.version;
}

function byRack<Member extends Node>(nodes: Member[]): [string, Member[]][] {
  const racks = new Map<string, Member[]>();
  for (const node of nodes) racks.set(node.rack, [...(racks.get(node.rack) ?? []), node]);
  return [...racks];
}

function slices<T>(items: T[], size: number): T[][] {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, i) => items.slice(i * size, (i + 1) * size));
}

/** Sorts `node-2` before `node-10`. */
export function compareNames(a: string, b: string): number {
  const left = a.match(/\d+|\D+/g) ?? [];
  const right = b.match(/\d+|\D+/g) ?? [];
  for (const [i, part] of left.entries()) {
    const other = right[i];
    if (other === undefined) return 1;
    const byNumber = Number(part) - Number(other);
    if (byNumber) return byNumber;
    if (part !== other) return part < other ? -1 : 1;
  }
  return left.length - right.length;
}
