import { commandPrincipal } from '../../connect/principal.ts';
import type { Temporal } from '../../connect/temporal.ts';
import type { ClusterInfo } from '../../directory/cluster-file.ts';
import { requireSchedule } from '../../operations/existing-job.ts';
import { JOB_WORKFLOW_TYPE, type JobSchedule } from '../../temporal/job-schedules.ts';
import type { JsonObject } from './job-values.ts';

/** Throws unless the key in use may control a job. This is for commands that copy somebody's job: the Temporal client sees only a new one. */
export async function assertMayControl(cluster: ClusterInfo, what: string, document: JsonObject): Promise<void> {
  const principal = await commandPrincipal(cluster);
  if (!principal) return;
  const { refusalOf } = await import('../../../workflows/rights/decide.ts');
  const refusal = refusalOf(principal, { kind: 'control' }, { type: JOB_WORKFLOW_TYPE, taskQueue: '', args: [document] });
  if (refusal) throw new Error(`PermissionDenied: ${principal.name} may not control ${what}: ${refusal}`);
}

/** Finds a job's schedule. Throws if there is none, or if this command's identity may not control it. */
export async function controllableSchedule({ client, cluster }: Temporal, name: string): Promise<JobSchedule> {
  const found = await requireSchedule(client, name);
  await assertMayControl(cluster, `the schedule of ${name}`, found.document);
  return found;
}
