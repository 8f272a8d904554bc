/** Reads the periods of a job: how their runs have ended, which is quick, and their states, as `feitian job days` does. */

import { isDeepStrictEqual } from 'node:util';
import { readHistory } from '../../../activities/fuxi/repair/read-history.ts';
import { append } from '../../../services/base/append.ts';
import type { CheckedRecord } from '../../../services/lineage/contract.ts';
import { readJobPeriods, statesClient } from '../../../services/repair/client.ts';
import { type JobHistory, lifetimeOf, periodsIn } from '../../../services/repair/core/job-history.ts';
import { type DateRange, type Period, periodsOf, ranWith } from '../../../services/repair/core/periods.ts';
import { shennongOf } from '../../connect/shennong.ts';
import { schedulesOf } from '../../temporal/schedule-port.ts';
import type { Query, Viewer } from '../contract.ts';

export type History = JobHistory & { lifetime: DateRange };

export async function historyOf(viewer: Viewer, { job = '', group }: Query): Promise<History> {
  const history = await readHistory({ schedules: schedulesOf(viewer.client), shennong: shennongOf(viewer), team: viewer.team }, job, {
    group,
  });
  return { ...history, lifetime: lifetimeOf(history) };
}

/** No period is missing before or after the job's lifetime. */
const withinLifetime = ({ lifetime }: History, { from, to }: DateRange): DateRange => ({
  from: from > lifetime.from ? from : lifetime.from,
  to: to < lifetime.to ? to : lifetime.to,
});

/** The periods of some days of one month, by their runs alone. */
export function uncheckedDays(history: History, range: DateRange): Period[] {
  const runs = history.runs.filter(({ date }) => date.startsWith(range.from.slice(0, 7)));
  return periodsIn({ ...history, runs }, withinLifetime(history, range), Number.POSITIVE_INFINITY);
}

export async function readDays(
  { kuafu, cluster, signal }: Viewer,
  history: History,
  range: DateRange,
): Promise<{ periods: Period[]; recordsByPeriod: Map<string, CheckedRecord[]> }> {
  const recordsByPeriod = new Map<string, CheckedRecord[]>();
  const { from, to } = withinLifetime(history, range);
  if (from.slice(0, to.length) > to) return { periods: [], recordsByPeriod };
  const request = { job: history.name, group: history.quotaGroup, from, to, withRecords: true };
  const { periods, records } = await readJobPeriods(statesClient(kuafu, cluster.name), request, { signal });
  for (const record of records) append(recordsByPeriod, history.timetable.periodOf(record.date), record);
  return { periods, recordsByPeriod };
}

/** The periods that have failed with other parameters than the job's present ones, whose runs alone decide a period's state. */
export function otherFailures({ runs, parameters, timetable }: History, datePrefix: string): Period[] {
  const byParameters = new Map<string, History['runs']>();
  for (const run of runs)
    if (run.date.startsWith(datePrefix) && !isDeepStrictEqual({ ...run.parameters }, parameters))
      append(byParameters, ranWith(run.parameters), run);
  return [...byParameters].flatMap(([reason, own]) =>
    periodsOf({ timetable, runs: own, parameters: own[0]!.parameters }, [], { from: datePrefix, to: datePrefix })
      .filter(({ state }) => state === 'failed')
      .map((period) => ({ ...period, reasons: [reason, ...period.reasons] })),
  );
}
