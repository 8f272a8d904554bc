/** Reads the graph for a backfill of given dates: these, and the later periods that write one of their outputs. No period is checked for staleness. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { addDays, dateOf, localMsOf, timetableOf } from '../../../services/base/timetable.ts';
import type { Backfill } from '../../../services/fuxi/backfill-contract.ts';
import { parseJob } from '../../../services/fuxi/core/document/document.ts';
import type { JsonObject } from '../../../services/fuxi/core/schedule/job-dates.ts';
import type { JobHistory } from '../../../services/repair/core/job-history.ts';
import { writtenOutputs } from '../../../services/repair/core/job-outputs.ts';
import { linkPeriods } from '../../../services/repair/core/link-periods.ts';
import { outputKey } from '../../../services/repair/core/match-outputs.ts';
import { hasData, type Period, periodsOf } from '../../../services/repair/core/periods.ts';
import type { PeriodNode } from '../../../services/repair/core/plan-repair.ts';
import { readHistory } from './read-history.ts';
import { FAR_FUTURE, readPeriods } from './read-periods.ts';
import { readRecords } from './read-records.ts';
import type { PlannerSources } from './sources.ts';

/** @param runId of the backfill, for which the dates are queued */
export async function readDatesGraph(
  sources: PlannerSources,
  document: Backfill['job'],
  dates: readonly string[],
  runId: string,
): Promise<PeriodNode[]> {
  const found = await readHistory(sources, document.name, { document, days: relevantDays(document, dates) });
  const runs = found.runs.filter((run) => run.runId !== runId && isDeepStrictEqual({ ...run.parameters }, found.parameters));
  const history = { ...found, runs };
  const { timetable } = history;
  const known = new Map(periodsOf(history, [], { from: '', to: FAR_FUTURE }).map((each) => [each.period, each]));
  const chosen = dates.map((date): Period => {
    const period = timetable.periodOf(dateOf(localMsOf(date)));
    return { period, state: 'missing', reasons: [], ...known.get(period), date };
  });
  for (const { period } of chosen) known.delete(period);

  const first = dates.toSorted()[0]!;
  const later = [...known.values()].filter((period) => period.date > first && hasData(period));
  const periods = [...chosen, ...(document.pipeline ? later : await latestWriters(history, chosen, later))];
  // Runs with other parameters may have written rows of these periods too.
  const names = new Set(periods.map(({ period }) => period));
  const needed = found.runs.filter((run) => run.runId !== runId && (document.pipeline || names.has(timetable.periodOf(run.date))));
  const records = await readRecords(sources, { ...history, runs: needed });
  const declared = await readPeriods(
    sources,
    { ...history, runs: needed },
    periods.sort((a, b) => (a.date < b.date ? -1 : 1)),
    {
      records,
      isChosen: (period) => chosen.includes(period),
      scheduled: (name) => (name === history.name ? history : undefined),
    },
  );
  return linkPeriods(declared);
}

/** The history of a job that runs several times an hour is too long to read whole. Its outputs are shared by one day, or by all. */
function relevantDays(document: JsonObject, dates: readonly string[]): string[] | undefined {
  const timetable = timetableOf(document);
  const now = timetable.dateAt(Date.now());
  const days = [...dates, ...Array.from({ length: 8 }, (_, ago) => addDays(now, -ago))].map((date) => date.slice(0, 10));
  return (timetable.cron?.minutes.length ?? 1) > 2 ? [...new Set(days)] : undefined;
}

/** For each output of the chosen periods, the latest of the others that writes it too. */
async function latestWriters({ document }: JobHistory, chosen: readonly Period[], others: readonly Period[]): Promise<Period[]> {
  const outputsOf = ({ date }: Period): string[] => {
    const parsed = parseJob({ ...document, date });
    return parsed.ok ? writtenOutputs(parsed.job).map(outputKey) : [];
  };
  const unclaimed = new Set(chosen.flatMap(outputsOf));
  const writers: Period[] = [];
  for (const period of others.toReversed()) {
    if (unclaimed.size === 0) break;
    if (outputsOf(period).filter((key) => unclaimed.delete(key)).length > 0) writers.push(period);
    await nextTurn();
  }
  return writers;
}
