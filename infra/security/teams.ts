/** A team is a name that a quota group, a directory, a schema and a bucket share. Its members are the keys with its rights. */

import { STEP_TABLES_DIRECTORY } from '../../services/fuxi/core/job-master/pipelines.ts';
import type { Capability, Operation } from '../../services/zhongkui/contract.ts';
import { teamDirectory, teamResource } from '../../services/zhongkui/owners-contract.ts';

export { teamOf } from '../../services/zhongkui/core/ownership.ts';
export { TEAMS_DIRECTORY, teamDirectory } from '../../services/zhongkui/owners-contract.ts';

const right = (resource: string, ...operations: Operation[]) => ({ resource, operations });

/** The rights of a member's key and access key. The first only says that the key is a member's. */
export const memberRights = (team: string, cluster: string): Capability[] => [
  right(`fuxi://${cluster}/teams/${team}`, 'read'),
  right(`pangu://${cluster}${teamDirectory(team)}`, 'read', 'write'),
  right(`pangu://${cluster}${STEP_TABLES_DIRECTORY}/${team}`, 'read', 'write'),
  right(`odps://${cluster}/schemas/${team}`, 'read', 'write'),
  right(`oss://${cluster}/${team}`, 'read', 'write'),
  right(`fuxi://${cluster}/quota/${team}`, 'read', 'write', 'run'),
  right(teamResource(team, cluster), 'read', 'write', 'run'),
  right(`pangu://${cluster}/.ecs/images`, 'read'),
  right(`nuwa://${cluster}/services`, 'read'),
];

/** The team for which a key that is no member's may plan. */
export const plannedTeamOf = (capabilities: readonly Capability[]): string | undefined =>
  capabilities
    .map(({ resource, operations }) =>
      operations.includes('run') ? /^zhongkui:\/\/[^/]+\/plans\/([^/]+)$/.exec(resource)?.[1] : undefined,
    )
    .find(Boolean);
