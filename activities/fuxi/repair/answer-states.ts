/** The answers of the service `states`, for one caller. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { messageOf } from '../../../services/base/errors.ts';
import type { CheckedRecord, Lineage } from '../../../services/lineage/contract.ts';
import type { JobPeriods, PeriodsRequest } from '../../../services/repair/contract.ts';
import { periodsIn, rangeOf } from '../../../services/repair/core/job-history.ts';
import type { Period } from '../../../services/repair/core/periods.ts';
import { programChecker } from './check-outputs.ts';
import { checkPeriod } from './check-period.ts';
import { readHistory } from './read-history.ts';
import { readRecordsIn } from './read-records.ts';
import type { Sources } from './sources.ts';

/** Keeps a reply below Kuafu's limit. Each further call reads the job's runs again. */
const PERIODS_IN_REPLY_MAX = 5_000;
/** A calendar page shows a month of a job that runs every minute. */
const PERIODS_IN_RANGE_MAX = 50_000;

export async function periodsOfJob(sources: Sources, request: PeriodsRequest, signal: AbortSignal): Promise<JobPeriods> {
  const { job, group, set, team, from, to, startAt = '' } = request;
  const history = await readHistory({ ...sources, team }, job, { group, set });
  const left = periodsIn(history, rangeOf(history, { from, to }), PERIODS_IN_RANGE_MAX).filter(({ period }) => period >= startAt);
  const unchecked = left.slice(0, PERIODS_IN_REPLY_MAX);
  const records = await readRecordsIn(sources, history, unchecked);
  const periods: Period[] = [];
  for (const each of unchecked) {
    // The process has other work, and a check need not wait for anything.
    await nextTurn(undefined, { signal });
    periods.push(await checkPeriod(sources, history, records, each));
  }
  return {
    quotaGroup: history.quotaGroup,
    parameters: history.parameters,
    isScheduled: history.document !== undefined,
    periods,
    records: request.withRecords ? periods.flatMap(({ period }) => records.byPeriod.get(period) ?? []) : [],
    next: left[PERIODS_IN_REPLY_MAX]?.period,
  };
}

export function lineageWithPrograms(sources: Sources, lineage: Lineage): Promise<Lineage & Partly> {
  const check = programChecker(sources);
  return orDataAlone(lineage, async () => ({
    ...lineage,
    records: await check(lineage.records),
    upstream: await check(lineage.upstream),
    downstream: await check(lineage.downstream),
  }));
}

export const recordsWithPrograms = (sources: Sources, records: CheckedRecord[]): Promise<{ records: CheckedRecord[] } & Partly> =>
  orDataAlone({ records }, async () => ({ records: await programChecker(sources)(records) }));

interface Partly {
  scheduleProblem?: string;
}

/** Lineage is of use while Temporal is down too. */
const orDataAlone = <Reply extends object>(data: Reply, withPrograms: () => Promise<Reply>): Promise<Reply & Partly> =>
  withPrograms().catch((error) => ({ ...data, scheduleProblem: messageOf(error) }));
