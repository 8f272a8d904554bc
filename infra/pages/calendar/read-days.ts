/** Reads the periods of a job as `feitian job days` does. */
import { setImmediate } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { shennongOf } from '../../connect/shennong.ts';
import { append } from '../../repair/append.ts';
import { checkPeriod, type JobRecords, readRecordsIn } from '../../repair/check-periods.ts';
import { type JobHistory, lifetimeOf, periodsIn, readHistory } from '../../repair/job-history.ts';
import { type DateRange, type Period, periodsOf, ranWith } from '../../repair/periods.ts';
import { useSources } from '../../repair/sources.ts';
import type { Query, Viewer } from '../contract.ts';

export type History = JobHistory & { lifetime: DateRange };

export async function historyOf(viewer: Viewer, { job = '', group }: Query): Promise<History> {
  const history = await readHistory({ ...viewer, shennong: shennongOf(viewer) }, job, { group });
  return { ...history, lifetime: lifetimeOf(history) };
}

/** The periods of some days of one month. None is missing before or after the job's lifetime. */
export function uncheckedDays(history: History, { from, to }: DateRange): Period[] {
  const { lifetime } = history;
  const runs = history.runs.filter(({ date }) => date.startsWith(from.slice(0, 7)));
  // A month of a job that runs every minute has more periods than a command accepts.
  const range = { from: from > lifetime.from ? from : lifetime.from, to: to < lifetime.to ? to : lifetime.to };
  return periodsIn({ ...history, runs }, range, Number.POSITIVE_INFINITY);
}

export function readDays(viewer: Viewer, history: History, range: DateRange): Promise<{ periods: Period[]; records: JobRecords }> {
  return useSources(viewer.client, viewer, async (sources) => {
    const unchecked = uncheckedDays(history, range);
    const records = await readRecordsIn(sources, history, unchecked);
    const periods: Period[] = [];
    for (const each of unchecked) {
      // The process has other work, and a check need not wait for anything.
      await setImmediate(undefined, { signal: viewer.signal });
      periods.push(await checkPeriod(sources, history, records, each));
    }
    return { periods, records };
  });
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
