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

export function authorOf({ cluster, owners, claim }: KeySources, stamp: Stamp, held: readonly Capability[]): Author {
  const { name, withinTeam } = stamp;
  const heldPart = ({ resource, operations }: Capability): Capability => ({
    resource,
    operations: operations.filter((each) => allows(held, owners, each, resource)),
  });
  const capabilities = withinTeam === undefined ? held : memberRights(withinTeam, cluster).map(heldPart);
  const may = (operation: string, resource: string): boolean => allows(capabilities, owners, operation, resource);
  return { name, cluster, may, claim, areJobsChecked: true, team: teamOf(capabilities), capabilities, stamp };
}

export const revokedKeyOf = ({ name }: Stamp): string => `the key of ${name} was revoked`;
