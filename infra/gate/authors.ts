/** Turns a stamp into the rights that its key has now. The gate and the worker both do. */
import type { FindRights } from '../../services/access-keys/client.ts';
import type { RoleConfig } from '../../services/roles/config-contract.ts';
import type { Capability } from '../../services/zhongkui/contract.ts';
import { allows } from '../../services/zhongkui/core/ownership.ts';
import type { Owners } from '../../services/zhongkui/owners-contract.ts';
import type { Stamp } from '../../workflows/rights/stamp.ts';
import { memberRights, teamOf } from '../security/teams.ts';
import type { Author } from './contract.ts';

export interface KeySources extends Pick<RoleConfig, 'cluster' | 'revocations'>, Pick<Author, 'claim'> {
  owners: Owners | undefined;
  findRights: FindRights;
}

/** Undefined if the key was revoked. */
export async function findAuthor(sources: KeySources, stamp: Stamp): Promise<Author | undefined> {
  const { accessKeyId, grant } = stamp;
  if (grant && sources.revocations?.check(grant.revocableBy).isRevoked) return undefined;
  const rights = accessKeyId === undefined ? grant : await sources.findRights(accessKeyId);
  return rights && authorOf(sources, stamp, rights.capabilities);
}

export function authorOf({ cluster, owners, claim }: KeySources, stamp: Stamp, capabilities: readonly Capability[]): Author {
  const { name, withinTeam } = stamp;
  const limits = withinTeam === undefined ? [capabilities] : [capabilities, memberRights(withinTeam, cluster)];
  const may = (operation: string, resource: string): boolean => limits.every((each) => allows(each, owners, operation, resource));
  return { name, cluster, may, claim, areJobsChecked: true, team: withinTeam ?? teamOf(capabilities), capabilities, stamp };
}

export const revokedKeyOf = ({ name }: Stamp): string => `the key of ${name} was revoked`;
