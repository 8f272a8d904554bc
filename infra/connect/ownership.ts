/** What a command does differently for a member of a team. */
import { claimApplications, dayuTeamsOf } from '../../services/dayu/claim.ts';
import { allows } from '../../services/zhongkui/core/ownership.ts';
import { OwnerCache } from '../../services/zhongkui/owners.ts';
import { type ClusterConnection, hasTeamRights, withClusterConnection } from './cluster.ts';
import type { CommandPrincipal } from './principal.ts';

/** Limits the delay of a command for jobs while Dayu's master is down. */
const OWNED_TIMEOUT_MS = 3_000;

export const teamsOf = ({ kuafu, cluster }: ClusterConnection) => dayuTeamsOf({ kuafu, cluster: cluster.name });

/** Claims a new name for the team of the key in use, or for none. */
export async function claimName(connection: ClusterConnection, application: string): Promise<void> {
  await teamsOf(connection).claim({ applications: [application], team: connection.team });
}

/** Adds the rights on what the principal's teams own. If Dayu's master does not answer, they own nothing. */
export async function withOwnership(principal: CommandPrincipal, dir: string): Promise<CommandPrincipal> {
  const { cluster, identity } = principal;
  const owners = new OwnerCache();
  if (hasTeamRights(identity)) {
    const asking = withClusterConnection(dir, (connection) => teamsOf(connection).owned({}, { timeoutMs: OWNED_TIMEOUT_MS }));
    for (const { application, team } of (await asking.catch(() => undefined))?.owned ?? []) owners.note(application, team);
  }
  return {
    ...principal,
    may: (operation, resource) => allows(identity.grant.capabilities, owners, operation, resource),
    claim: (applications, team) =>
      withClusterConnection(dir, ({ kuafu }) => claimApplications({ kuafu, cluster }, owners, { applications, team })),
  };
}
