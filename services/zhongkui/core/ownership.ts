import type { Capability } from '../contract.ts';
import { type Owners, teamResource } from '../owners-contract.ts';
import { coveringCapability } from './capability.ts';

/** The team of a key, which is its default for new things. It proves no right, because a reader of all of `fuxi://` can delegate this mark. */
export const teamOf = (capabilities: readonly Capability[]): string | undefined =>
  capabilities.map(({ resource }) => /^fuxi:\/\/[^/]+\/teams\/([^/]+)$/.exec(resource)?.[1]).find(Boolean);

/** If a team owns the resource: the team's resource, whose rights also hold for this one. */
export function ownerResourceOf(resource: string, owners: Owners | undefined): string | undefined {
  const [, cluster, application] = /^dayu:\/\/([^/]+)\/([^/]+)$/.exec(resource) ?? [];
  const team = application && owners?.teamOf(application);
  return team ? teamResource(team, cluster!) : undefined;
}

/** Whether the capabilities allow the operation, directly or through the resource's owner. */
export const allows = (capabilities: readonly Capability[], owners: Owners | undefined, operation: string, resource: string): boolean =>
  [resource, ownerResourceOf(resource, owners)].some((each) => each && coveringCapability(capabilities, operation, each));
