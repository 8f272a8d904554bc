/** A team is a name that a quota group, a directory, a schema and a bucket share. Nothing stores it: its members are the keys with its rights. */
import type { Capability, Operation } from '../../services/zhongkui/contract.ts';

export const TEAMS_DIRECTORY = '/teams';

export const teamDirectory = (team: string): string => `${TEAMS_DIRECTORY}/${team}`;

const right = (resource: string, ...operations: Operation[]) => ({ resource, operations });

/** The rights of a member's access key, for S3 and SQL clients. */
export const teamDataRights = (team: string, cluster: string): Capability[] => [
  right(`pangu://${cluster}${teamDirectory(team)}`, 'read', 'write'),
  right(`odps://${cluster}/schemas/${team}`, 'read', 'write'),
  right(`oss://${cluster}/${team}`, 'read', 'write'),
  right(`fuxi://${cluster}/quota/${team}`, 'read', 'write', 'run'),
];

/** The first right only says that the key is a member's. */
export const memberRights = (team: string, cluster: string): Capability[] => [
  right(`fuxi://${cluster}/teams/${team}`, 'read'),
  ...teamDataRights(team, cluster),
  right(`nuwa://${cluster}/services`, 'read'),
];

export const teamOf = (capabilities: readonly Capability[]): string | undefined =>
  capabilities.map(({ resource }) => /^fuxi:\/\/[^/]+\/teams\/([^/]+)$/.exec(resource)?.[1]).find(Boolean);
