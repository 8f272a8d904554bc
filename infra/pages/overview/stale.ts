/** The jobs that have stale days in the calendar of this month or the last. */

import { pageUrl } from '../../../services/base/page-links.ts';
import { isStepTable } from '../../../services/fuxi/core/job-master/pipelines.ts';
import type { Period } from '../../../services/repair/core/periods.ts';
import { describeError } from '../../terminal/action.ts';
import { formatTime, quantity } from '../../terminal/units.ts';
import { repairButton } from '../calendar/controls.ts';
import { addMonths, daysOfMonth } from '../calendar/days.ts';
import { type CalendarJob, jobsOfMonths } from '../calendar/jobs.ts';
import { historyOf, readDays } from '../calendar/read-days.ts';
import type { Viewer } from '../contract.ts';
import type { Content } from '../html.ts';
import { badge, heading, hint, link, prose, shorten, table, warning } from '../widgets.ts';

/** A check lists the inputs of each output. So it has a time limit, and the section is not live. */
const CHECK_MS_MAX = 15_000;

export async function renderStale(viewer: Viewer): Promise<Content> {
  const month = new Date().toISOString().slice(0, 7);
  const since = addMonths(month, -1);
  const left = await jobsOfMonths(viewer, [since, month]);
  const rows: Content[][] = [];
  const failures: Content[] = [];
  for (const untilMs = Date.now() + CHECK_MS_MAX; left.length > 0 && Date.now() < untilMs && !viewer.signal.aborted; ) {
    const job = left.shift()!;
    try {
      const periods = await stalePeriods(viewer, job, since);
      if (periods.length > 0) rows.push(rowOf(job, periods));
    } catch (error) {
      failures.push(warning(`${job.job} could not be checked: ${describeError(error)}`));
    }
  }
  return [
    heading('Stale data'),
    table('Stale data', ['Job', 'State', 'Latest', 'Why', ''], rows),
    failures,
    hint(
      rows.length === 0 && 'None was found. ',
      `The days since ${since}-01 were checked at ${formatTime(Date.now()).slice(-8)}`,
      left.length > 0 && `, except for ${quantity(left.length, 'job')}, for lack of time`,
      '. The calendar has the others.',
    ),
  ];
}

async function stalePeriods(viewer: Viewer, { job, group, isScheduled }: CalendarJob, since: string): Promise<Period[]> {
  const history = await historyOf(viewer, { job, group });
  const stale: Period[] = [];
  for (let month = since; month <= history.now; month = addMonths(month, 1)) {
    const { periods, recordsByPeriod } = await readDays(viewer, history, daysOfMonth(month));
    // Nobody misses the removed outputs of a one-off job.
    const hasStaleOutput = ({ period }: Period): boolean | undefined =>
      recordsByPeriod
        .get(period)
        ?.some(({ freshness, reasons }) => freshness === 'stale' && reasons.every(({ kind }) => kind !== 'outputGone'));
    stale.push(...periods.filter((each) => each.state === 'stale' && (isScheduled || hasStaleOutput(each))));
  }
  return stale;
}

function rowOf({ job, group, isScheduled }: CalendarJob, periods: readonly Period[]): Content[] {
  const latest = periods.at(-1)!;
  const day = latest.date.slice(0, 10);
  return [
    [link(pageUrl('calendar', { job, group, day }), job), group !== 'default' && hint(group)],
    badge('stale', quantity(periods.length, 'stale period')),
    latest.period.replace('T', ' '),
    prose(shorten(latest.reasons.filter((reason) => !isStepTable(reason)).join('; '), 240)),
    isScheduled && periods.some(({ isInherited }) => !isInherited) && repairButton('Repair…', job, periods[0]!.date.slice(0, 10), day),
  ];
}
