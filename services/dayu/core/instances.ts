import type { Instance } from '../agent-contract.ts';
import {
  type Application,
  DayuError,
  type Deployment,
  type Descriptor,
  type Instances,
  type Placement,
  type RolloutRecord,
} from '../contract.ts';
import type { PlannerInput } from '../master-contract.ts';

/** Instances of each role that the cluster should run; `scale` overrides the descriptor (`dayu.json`). Undefined: one of each role on each node. */
export function wantedInstances({ roles }: Descriptor, scale: Instances = {}): Instances | undefined {
  const counts = Object.entries(roles).flatMap(([role, { instances }]) =>
    instances === undefined ? [] : [[role, scale[role] ?? instances]],
  );
  return counts.length > 0 ? Object.fromEntries(counts) : undefined;
}

/** For each role, how many instances the placements (assignments to nodes) call for and how many are healthy. Ignores other applications. */
export function countInstances(
  { application, releases, placements, desired, scale }: Application,
  instances: readonly Instance[],
): Record<string, { wanted: number; healthy: number }> {
  const descriptorOf = (version: string | undefined): Descriptor | undefined =>
    releases.find((each) => each.version === version)?.descriptor;
  const descriptor = descriptorOf(placements[0]?.version ?? desired?.version);
  if (!descriptor) return {};
  const chosen = desired && wantedInstances(descriptor, scale);
  const placed = (role: string): number =>
    placements.reduce(
      (sum, { version, instances }) => sum + (instances ? (instances[role] ?? 0) : Number(role in (descriptorOf(version)?.roles ?? {}))),
      0,
    );
  const healthy = instances.filter((each) => each.application === application && each.state === 'healthy');
  return Object.fromEntries(
    Object.keys(descriptor.roles).map((role) => [
      role,
      { wanted: chosen?.[role] ?? placed(role), healthy: healthy.filter((each) => each.role === role).length },
    ]),
  );
}

export const isRemovalUnfinished = (last: RolloutRecord | undefined): boolean => last?.state === 'failed' && last.isRemoval === true;

/** Throws InvalidRollout unless the release has instance counts, and all the roles that `scale` names. */
export function assertScalable(descriptor: Descriptor, scale: Instances): void {
  const { name, version, roles } = descriptor;
  if (!wantedInstances(descriptor))
    throw new DayuError(
      'InvalidRollout',
      `${name} ${version} runs one instance on each of its nodes; to choose a number, add "instances" to each role in its dayu.json, or choose its nodes`,
    );
  const unknown = Object.keys(scale).find((role) => !Object.hasOwn(roles, role));
  if (unknown !== undefined)
    throw new DayuError('InvalidRollout', `${name} has no role ${unknown}; its roles are ${Object.keys(roles).join(', ')}`);
}

/** Whether all, some or none of a placement's instances are among `instances`, those on its node. Unhealthy ones count, exited ones don't. */
export function runningShareOf(
  { version, instances: counts }: Placement,
  descriptor: Descriptor,
  instances: readonly Instance[],
): Placement['found'] {
  const present = instances.filter(({ state }) => state !== 'failed' && state !== 'stopping');
  if (present.length === 0) return 'none';
  const isComplete = Object.keys(descriptor.roles).every(
    (role) => present.filter((each) => each.role === role && each.version === version).length >= (counts ? (counts[role] ?? 0) : 1),
  );
  return isComplete ? 'all' : 'some';
}

/** The deployment that makes a node stop all instances but keep the release and configuration. */
export function withoutInstances(deployment: Deployment): Deployment {
  const roles = Object.keys(deployment.release.descriptor.roles);
  return { ...deployment, instances: Object.fromEntries(roles.map((role) => [role, 0])) };
}

/**
 * Instance counts and resource use by node, for Fuxi's choice of nodes. `earlier`: the deployments that the nodes run before the rollout. Instances
 * that are not running (`found` is `none`) use no resources, but still count, so that they return to their node if it has capacity.
 */
export function presentInstances({
  placements,
  earlier,
}: PlannerInput): Record<string, { counts: Instances; cpu: number; memoryMiB: number }> {
  return Object.fromEntries(
    placements.flatMap(({ node, version, instances, found }) => {
      const roles = Object.entries(earlier.find(({ release }) => release.version === version)?.release.descriptor.roles ?? {});
      const counts = instances ?? Object.fromEntries(roles.map(([role]) => [role, 1]));
      const sum = (of: 'cpu' | 'memoryMiB'): number =>
        found === 'none' ? 0 : roles.reduce((all, [role, { resources }]) => all + (counts[role] ?? 0) * resources[of], 0);
      return [[node, { counts, cpu: sum('cpu'), memoryMiB: sum('memoryMiB') }]];
    }),
  );
}

/** The names of a node's instances: `web`, `web.2`, and so on. */
export function instanceNames({ roles }: Descriptor, counts: Instances | undefined): string[] {
  return Object.keys(roles).flatMap((role) =>
    Array.from({ length: counts ? (counts[role] ?? 0) : 1 }, (_, i) => (i === 0 ? role : `${role}.${i + 1}`)),
  );
}

/** An instance's name, as used for its log and its entry in Nuwa. */
export const instanceName = ({ role, number }: { role: string; number?: number | undefined }): string =>
  number === undefined ? role : `${role}.${number}`;

export const roleIn = (name: string): string => name.split('.', 1)[0]!;

/** The number in an instance's name, such as 2 in `web.2`. */
export const numberIn = (name: string): number | undefined => (name.includes('.') ? Number(name.slice(name.indexOf('.') + 1)) : undefined);
