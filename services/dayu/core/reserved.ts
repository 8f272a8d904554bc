/** The resources that the instances of an application reserve. */

import { sum } from '../../base/sum.ts';
import type { Deployment, Instances, Rollout } from '../contract.ts';
import type { PlannerInput } from '../master-contract.ts';
import { plan } from './planner.ts';

export type Resource = 'cpu' | 'memoryMiB';
type Placed = Pick<PlannerInput, 'placements' | 'earlier' | 'nodes'>;

const reservedBy = ({ release }: Deployment, counts: Instances | undefined, resource: Resource): number =>
  sum(Object.entries(release.descriptor.roles).map(([role, { resources }]) => (counts ? (counts[role] ?? 0) : 1) * resources[resource]));

/** Nodes that are down don't count, so that lost instances can be replaced. */
function reservedByNode({ placements, earlier, nodes }: Placed, resource: Resource): Map<string, number> {
  const live = placements.filter(({ node }) => nodes.some(({ id }) => id === node));
  const deploymentOf = (version: string) => earlier.find(({ release }) => release.version === version)!;
  return new Map(live.map(({ node, version, instances }) => [node, reservedBy(deploymentOf(version), instances, resource)]));
}

export const reservedNow = (placed: Placed, resource: Resource): number => sum([...reservedByNode(placed, resource).values()]);

export function reservedAfter(rollout: Rollout, input: PlannerInput, resource: Resource): number {
  if (rollout.stop) return 0;
  const amount = reservedBy(input.deployment, input.wanted, resource);
  // A guest counts once, also while it moves.
  if (input.wanted || rollout.application.startsWith('ecs-')) return amount;
  const byNode = reservedByNode(input, resource);
  for (const { node } of plan(rollout, input).waves.flatMap(({ steps }) => steps)) byNode.set(node, amount);
  return sum([...byNode.values()]);
}
