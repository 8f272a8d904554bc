/**
 * Finds the periods that a job may have appended under a former name. A batch belongs to a job's name, so a run would append them again. Nothing
 * records a rename, so each other job that has appended to the table and has no schedule counts.
 */

import { ignoreCodes } from '../../services/base/errors.ts';
import { memoize } from '../../services/base/memoize.ts';
import type { Job } from '../../services/fuxi/core/document/job.ts';
import { tableWriteOf } from '../../services/fuxi/core/schedule/run-writes.ts';
import { jobTableName } from '../../services/odps/core/table-name.ts';
import { clientSchedules } from '../temporal/job-schedules.ts';
import { findVisibleSchedule } from '../temporal/visible-schedule.ts';
import { appendsBatch } from './earlier-rows.ts';
import type { JobHistory } from './job-history.ts';
import type { PlannerSources } from './planner-sources.ts';

interface Append {
  name: string;
  period: string;
}

/** Returns a function that describes such rows, for the job of one period. */
export function createFormerRowsFinder(
  { client, shennong, readTable }: Pick<PlannerSources, 'client' | 'shennong' | 'readTable'>,
  { name: ownName, quotaGroup }: Pick<JobHistory, 'name' | 'quotaGroup'>,
): (job: Job) => Promise<string | undefined> {
  let ofClients: ReturnType<typeof clientSchedules> | undefined;
  const isFormer = memoize(async (name: string) => {
    if (name === ownName || (await findVisibleSchedule(client, name))) return false;
    ofClients ??= clientSchedules(client);
    return !(await ofClients).some(({ document }) => document.name === name);
  });

  const storedAppends = memoize(async (table: string) => {
    const stored = await readTable(table).catch(ignoreCodes('PermissionDenied'));
    const found: Append[] = [];
    for (const batch of new Set(stored ? stored.files.flatMap((file) => file.batch ?? []) : [])) {
      const [period = '', series = ''] = batch.split(' ');
      const name = series.split('/').at(-1);
      if (name && (await isFormer(name))) found.push({ name, period });
    }
    return found;
  });

  const recordedAppends = memoize(async (datePrefix: string) => {
    const found: (Append & { table: string })[] = [];
    for (const { name, quotaGroup: group } of (await shennong.jobNames({ datePrefix })).jobs) {
      if (group !== quotaGroup || !(await isFormer(name))) continue;
      for (const { isDated, date, period = date, writeModes } of (await shennong.runsOfJob({ name, datePrefix, quotaGroup })).runs)
        for (const [table, mode] of Object.entries(writeModes ?? {})) if (isDated && mode === 'append') found.push({ name, period, table });
    }
    return found;
  });

  return async (job) => {
    for (const task of Object.values(job.tasks).filter((each) => appendsBatch(job, each))) {
      const { table } = tableWriteOf(task)!;
      const own = job.period!;
      const appends: Append[] = task.load
        ? await storedAppends(jobTableName(task.load.table))
        : (await recordedAppends(own.slice(0, 'yyyy-MM'.length))).filter((each) => each.table === table);
      const found = appends.find(({ period }) => period.startsWith(own) || own.startsWith(period));
      if (found)
        return `${task.load ? 'the' : 'any'} rows that the job ${found.name}, which has no schedule, has appended to ${table} for ${found.period}`;
    }
    return undefined;
  };
}
