import type { Temporal } from '../../connect/temporal.ts';
import type { ClusterInfo } from '../../directory/cluster-file.ts';
import type { JobSchedule } from '../../temporal/job-schedules.ts';
import { UsageError, withNpxPrefix } from '../../terminal/action.ts';
import { findLocalEdits } from './local-edits.ts';
import { controllableSchedule } from './may-control.ts';
import { APPLY_AGAIN, type JobSource } from './send-job.ts';

export function assertSchedulesAllowed({ requireSubmitter }: ClusterInfo): void {
  if (requireSubmitter)
    throw new UsageError(
      'this cluster requires signed jobs, and a schedule has no key to sign them. Instead, put this into a crontab: feitian job submit FILE',
    );
}

/** Finds a job's schedule, to start runs of it. Warns if the local programs (`state`) or document (`isEdited`) changed since their upload. */
export async function runnableSchedule(temporal: Temporal, name: string): Promise<JobSchedule> {
  assertSchedulesAllowed(temporal.cluster);
  const schedule = await controllableSchedule(temporal, name);
  const source = schedule.described.action.memo?.source as JobSource | undefined;
  const { state, isEdited } = await findLocalEdits({ document: schedule.document, source }, temporal.cluster.name);
  if (state === 'changed' || isEdited) {
    process.stderr.write(
      withNpxPrefix(`feitian: the files of ${name} have changed, but its schedule has them as they were; ${APPLY_AGAIN}\n`),
    );
  }
  return schedule;
}
