/**
 * Finds the periods that a job may have appended under a former name. A batch belongs to a job's name, so a run would append them again. Without
 * `renamedFrom`, nothing records a rename, so each other job that has appended to the table and has no schedule counts.
 */

import { ignoreCodes } from '../../../services/base/errors.ts';
import { memoize } from '../../../services/base/memoize.ts';
import { onDemand } from '../../../services/base/on-demand.ts';
import type { Job } from '../../../services/fuxi/core/document/job.ts';
import { formerNamesOf } from '../../../services/fuxi/core/document/job-names.ts';
import { tableWriteOf } from '../../../services/fuxi/core/schedule/run-writes.ts';
import { jobTableName } from '../../../services/odps/core/table-name.ts';
import { appendsBatch } from '../../../services/repair/core/earlier-rows.ts';
import type { JobHistory } from '../../../services/repair/core/job-history.ts';
import type { LedgerRun } from '../../../services/shennong/jobs-contract.ts';
import type { PlannerSources } from './sources.ts';

interface Append {
  name: string;
  period: string;
}

interface FormerJobs {
  /** Describes such rows, for the job of one period. */
  findRows(job: Job): Promise<string | undefined>;
  /** Names such a job that has succeeded for the period, whatever it has written. */
  findName(period: string): Promise<string | undefined>;
}

const overlaps = (a: string, b: string): boolean => a.startsWith(b) || b.startsWith(a);
const monthOf = (period: string): string => period.slice(0, 'yyyy-MM'.length);

export function formerJobsOf(
  { schedules, shennong, readTable }: Pick<PlannerSources, 'schedules' | 'shennong' | 'readTable'>,
  { name: ownName, quotaGroup, document = {} }: Pick<JobHistory, 'name' | 'quotaGroup' | 'document'>,
): FormerJobs {
  const all = onDemand(async () => [...(await schedules.ofClients()), ...(await schedules.ofJobs())]);
  const isFormer = memoize(async (name: string) => {
    if ([ownName, ...formerNamesOf(document)].includes(name) || (await schedules.find(name))) return false;
    return !(await all.get()).some((each) => [each.document.name, ...formerNamesOf(each.document)].includes(name));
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

  const successfulRuns = memoize(async (datePrefix: string) => {
    const found: (Append & Pick<LedgerRun, 'writeModes'>)[] = [];
    for (const { name, quotaGroup: group } of (await shennong.jobNames({ datePrefix })).jobs) {
      if (group !== quotaGroup || !(await isFormer(name))) continue;
      for (const { isDated, outcome, date, period = date, writeModes } of (await shennong.runsOfJob({ name, datePrefix, quotaGroup })).runs)
        if (isDated && (outcome === 'done' || writeModes)) found.push({ name, period, writeModes });
    }
    return found;
  });

  async function findRows(job: Job): Promise<string | undefined> {
    for (const task of Object.values(job.tasks).filter((each) => appendsBatch(job, each))) {
      const { table } = tableWriteOf(task)!;
      const own = job.period!;
      const appends: Append[] = task.load
        ? await storedAppends(jobTableName(task.load.table))
        : (await successfulRuns(monthOf(own))).filter(({ writeModes }) => writeModes?.[table] === 'append');
      const found = appends.find(({ period }) => overlaps(period, own));
      if (found)
        return `${task.load ? 'the' : 'any'} rows that the job ${found.name}, which has no schedule, has appended to ${table} for ${found.period}`;
    }
    return undefined;
  }

  return { findRows, findName: async (own) => (await successfulRuns(monthOf(own))).find(({ period }) => overlaps(period, own))?.name };
}
