import type { ClusterInfo } from '../../cluster/cluster-file.ts';
import type { JobSchedule } from '../../temporal/job-schedules.ts';
import { asTyped, UsageError } from '../../terminal/action.ts';
import { steeredSchedule } from './may-steer.ts';
import { presentPrograms } from './present-programs.ts';
import { APPLY_AGAIN, type JobSource } from './send-job.ts';
import type { Temporal } from '../../connect/temporal.ts';

export function assertTakesSchedules({ requireSubmitter }: ClusterInfo): void {
  if (requireSubmitter)
    throw new UsageError(
      'this cluster requires signed jobs, and a schedule has no key to sign them. Instead, put this into a crontab: feitian job submit FILE',
    );
}

/** Finds a schedule that is about to start jobs. Warns if its document or programs have changed since they were sent. */
export async function runnableSchedule(at: Temporal, name: string): Promise<JobSchedule> {
  assertTakesSchedules(at.cluster);
  const schedule = await steeredSchedule(at, name);
  const source = schedule.described.action.memo?.source as JobSource | undefined;
  const { state, isEdited } = await presentPrograms({ document: schedule.document, source }, at.cluster.name);
  if (state === 'changed' || isEdited) {
    process.stderr.write(asTyped(`feitian: the files of ${name} have changed, but its schedule has them as they were; ${APPLY_AGAIN}\n`));
  }
  return schedule;
}
