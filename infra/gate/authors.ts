/** Turns a stamp into the rights that its key has now. The gate and the worker both do. */
import type { FindRights } from '../../services/access-keys/client.ts';
import { userOfIdentity } from '../../services/fuxi/core/document/job-user.ts';
import type { RoleConfig } from '../../services/roles/config-contract.ts';
import type { Capability } from '../../services/zhongkui/contract.ts';
import { allows } from '../../services/zhongkui/core/ownership.ts';
import type { Owners } from '../../services/zhongkui/owners-contract.ts';
import type { Stamp } from '../../workflows/rights/stamp.ts';
import { memberRights, teamOf } from '../security/teams.ts';
import type { Author, Gate } from '../temporal/gate-contract.ts';

export interface KeySources extends Pick<RoleConfig, 'cluster' | 'revocations'>, Pick<Author, 'claim'>, Pick<Gate, 'keyOfUser'> {
  owners: Owners | undefined;
  findRights: FindRights;
}

/** Undefined if the key was revoked. */
export async function findAuthor(sources: KeySources, stamp: Stamp): Promise<Author | undefined> {
  const { accessKeyId, grant } = stamp;
  if (grant && sources.revocations?.check(grant.revocableBy).isRevoked) return undefined;
  const rights = accessKeyId === undefined ? await stillGranted(sources, stamp) : (await sources.findRights(accessKeyId))?.capabilities;
  return rights && authorOf(sources, stamp, rights);
}

/** A stamp keeps the rights of a token. A member's access key follows each later grant, and so tells which of them were withdrawn. */
async function stillGranted(
  { keyOfUser, findRights, owners }: KeySources,
  { name, grant }: Stamp,
): Promise<readonly Capability[] | undefined> {
  const id = grant && teamOf(grant.capabilities) && (await keyOfUser(userOfIdentity(name)));
  const current = id && (await findRights(id))?.capabilities;
  if (!grant || !current) return grant?.capabilities;
  const stamped = grant.capabilities;
  // Access keys can't have rights with limits.
  return [...within(stamped, current, owners), ...within(current, stamped, owners), ...stamped.filter(({ limits }) => limits)];
}

const within = (rights: readonly Capability[], limit: readonly Capability[], owners: Owners | undefined): Capability[] =>
  rights.map(({ resource, operations }) => ({ resource, operations: operations.filter((each) => allows(limit, owners, each, resource)) }));

export function authorOf({ cluster, owners, claim }: KeySources, stamp: Stamp, held: readonly Capability[]): Author {
  const { name, withinTeam } = stamp;
  const capabilities = withinTeam === undefined ? held : within(memberRights(withinTeam, cluster), held, owners);
  const may = (operation: string, resource: string): boolean => allows(capabilities, owners, operation, resource);
  return { name, cluster, may, claim, areJobsChecked: true, team: teamOf(capabilities), capabilities, stamp };
}

export const revokedKeyOf = ({ name }: Stamp): string => `a key of ${name} was revoked`;
