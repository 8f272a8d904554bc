import { identityOf } from '../../../services/fuxi/core/schedule/run-identity.ts';
import { shennongOf } from '../../connect/shennong.ts';
import { jobSchedules } from '../../temporal/job-schedules.ts';
import type { Viewer } from '../contract.ts';

export interface CalendarJob {
  job: string;
  group: string;
  isScheduled: boolean;
}

/** The scheduled jobs, and then the others that have run for these months. Both parts are ordered by name. */
export async function jobsOfMonths(viewer: Viewer, months: readonly string[]): Promise<CalendarJob[]> {
  const [schedules, ...recorded] = await Promise.all([
    jobSchedules(viewer.client),
    ...months.map((datePrefix) => shennongOf(viewer).jobNames({ datePrefix })),
  ]);
  const jobs = new Map<string, CalendarJob>();
  const add = ({ name: job, quotaGroup: group }: { name: string; quotaGroup: string }, isScheduled: boolean): void =>
    void jobs.set(`${job} ${group}`, { job, group, isScheduled });
  for (const each of recorded.flatMap(({ jobs }) => jobs)) add(each, false);
  for (const { document } of schedules) add(identityOf(document, { plannedMs: Date.now(), hasParent: false }), true);
  return [...jobs.values()].sort((a, b) => Number(b.isScheduled) - Number(a.isScheduled) || a.job.localeCompare(b.job));
}
