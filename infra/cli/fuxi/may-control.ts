import { userOfIdentity } from '../../../services/fuxi/core/job-user.ts';
import { quotaResource } from '../../../services/fuxi/master-contract.ts';
import type { ClusterInfo } from '../../cluster/cluster-file.ts';
import { commandIdentity } from '../../connect/identity.ts';
import type { Temporal } from '../../connect/temporal.ts';
import { findSchedule, type JobSchedule } from '../../temporal/job-schedules.ts';
import type { JsonObject } from './job-values.ts';

/** Throws unless this command's identity is the job's user or may use its quota group. Only prevents mistakes: Temporal itself checks no keys. */
export async function assertMayControl(cluster: ClusterInfo, what: string, { quotaGroup = 'default', user }: JsonObject): Promise<void> {
  const identity = await commandIdentity(cluster);
  if (!identity || userOfIdentity(identity.name) === user) return;
  const { coveringCapability } = await import('../../../services/zhongkui/client.ts');
  const resource = quotaResource(String(quotaGroup), cluster.name);
  if (['run', 'write'].some((operation) => coveringCapability(identity.grant.capabilities, operation, resource))) return;
  throw new Error(
    `PermissionDenied: ${what} belongs to the quota group ${quotaGroup}, and ${identity.name} lacks the right ${resource}:run`,
  );
}

/** Finds a job's schedule. Throws if there is none, or if this command's identity may not control it. */
export async function controllableSchedule({ client, cluster }: Temporal, name: string): Promise<JobSchedule> {
  const found = await findSchedule(client, name);
  if (!found) throw new Error(`there is no schedule of a job ${name}; see them with: feitian job schedules`);
  await assertMayControl(cluster, `the schedule of ${name}`, found.document);
  return found;
}
