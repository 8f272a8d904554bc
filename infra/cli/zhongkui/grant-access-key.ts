import type { KeyOwner, OwnerGrant } from '../../../services/access-keys/contract.ts';
import { messageOf } from '../../../services/base/errors.ts';
import { formatCapability, isNarrower, teamOf } from '../../../services/zhongkui/client.ts';
import type { Capability } from '../../../services/zhongkui/contract.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { ossOf } from '../../connect/oss.ts';
import { memberRights } from '../../security/teams.ts';

const suitsAccessKey = ({ limits, operations }: Capability): boolean => !limits && !operations.includes('peer');

/** Gives a member's access key the rights of a new token. Those of the team don't expire, and the others expire with the token. @returns its id, if she has one */
export async function grantAccessKey(
  dir: string,
  owner: KeyOwner,
  granted: readonly Capability[],
  untilMs: number,
): Promise<string | undefined> {
  const team = teamOf(granted);
  const changed = await withClusterConnection(dir, async (connection) => {
    const { name: cluster, oss } = connection.cluster;
    const lasting = team ? memberRights(team, cluster) : [];
    const rights = granted.filter(suitsAccessKey).map((each) => (isNarrower(each, lasting) ? each : { ...each, untilMs }));
    // An access key must list a right, so one without any gets an expired one.
    const capabilities = rights.length > 0 ? rights : [{ resource: `nuwa://${cluster}/services`, operations: ['read'], untilMs: 0 }];
    return oss && (await ossOf(connection).grantToOwner({ owner, capabilities } as OwnerGrant)).accessKeyId;
  }).catch((cause) => {
    const advice = 'Repeat this as the administrator, while the cluster is up';
    throw new Error(`${owner.name} has the new token, but the access key keeps its old rights: ${messageOf(cause)}. ${advice}`, { cause });
  });
  const omitted = granted.filter((each) => !suitsAccessKey(each)).map(formatCapability);
  if (changed && omitted.length > 0)
    process.stderr.write(`feitian: an access key can't have limits or "peer", so that of ${owner.name} lacks ${omitted.join(' ')}\n`);
  return changed;
}
