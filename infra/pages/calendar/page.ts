/** The calendar: all jobs in one month, one job in twelve months, or the periods of one day. */
import { pageUrl } from '../../../services/base/page-links.ts';
import { localMsOf } from '../../../services/base/timetable.ts';
import { describeParameters } from '../../../services/fuxi/core/document/run-fields.ts';
import { identityOf } from '../../../services/fuxi/core/schedule/run-identity.ts';
import { shennongOf } from '../../connect/shennong.ts';
import { jobSchedules } from '../../temporal/job-schedules.ts';
import type { Page, Query, Viewer } from '../contract.ts';
import type { Content } from '../html.ts';
import { command, heading, hint, inRow, link, pending } from '../widgets.ts';
import { renderDay } from './day.ts';
import { addMonths, daysOfMonth, drawDays, drawRows, LEGEND } from './days.ts';
import { historyOf, otherFailures, readDays, uncheckedDays } from './read-days.ts';

const JOBS_MAX = 200;

export const calendarPage: Page = ({ job, day, month }): ReturnType<Page> => {
  const title = job ? `Calendar of ${job}` : 'Calendar';
  if (![day, month && `${month}-01`].every((date) => date === undefined || isDay(date)))
    return {
      title,
      sections: { months: { render: async () => hint('There is no such date. A month is like 2026-03, and a day like 2026-03-14.') } },
    };
  const sections = { months: { render: job ? renderYear : renderJobs }, days: { render: renderDays, isNested: true } } as const;
  return { title, sections: job && day ? { day: { render: renderDay }, ...sections } : sections };
};

const isDay = (text: string): boolean => /^[12].{9}$/.test(text) && !Number.isNaN(localMsOf(text));

const turnLinks = (query: Query, month: string, step: number): Content => [
  link(pageUrl('calendar', { ...query, month: addMonths(month, -step) }), '← Earlier'),
  link(pageUrl('calendar', { ...query, month: addMonths(month, step) }), 'Later →'),
];

async function renderJobs(viewer: Viewer, { month = new Date().toISOString().slice(0, 7) }: Query): Promise<Content> {
  const [{ jobs: recorded }, schedules] = await Promise.all([
    shennongOf(viewer).jobNames({ datePrefix: month }),
    jobSchedules(viewer.client),
  ]);
  const scheduled = schedules.map(({ document }) => identityOf(document, { plannedMs: Date.now(), hasParent: false }));
  const jobs = [...new Map([...scheduled, ...recorded].map((job) => [`${job.name} ${job.quotaGroup}`, job])).values()];
  const rows = jobs
    .slice(0, JOBS_MAX)
    .sort((a, b) => a.name.localeCompare(b.name))
    .map(({ name: job, quotaGroup: group }): [Content, Content] => [
      [link(pageUrl('calendar', { job, group }), job), group !== 'default' && hint(group)],
      pending(pageUrl('calendar', { job, group, month, section: 'days' }), hint('Loading …')),
    ]);
  return [
    inRow(heading(month), turnLinks({}, month, 1)),
    rows.length > 0
      ? [drawRows(rows), LEGEND]
      : hint('No job has run for this month. Schedule one with ', command('job', 'schedule', 'job.yaml', '15 2 * * *')),
    jobs.length > JOBS_MAX && hint(`Only ${JOBS_MAX} jobs are shown, scheduled ones first. The page of a job links to its calendar.`),
  ];
}

/** Checking a year for stale outputs can take a minute, so each month first shows how its runs ended. */
async function renderYear(viewer: Viewer, query: Query): Promise<Content> {
  const history = await historyOf(viewer, query);
  const { name: job, quotaGroup: group, parameters, timetable, document, lifetime } = history;
  const last = query.month ?? lifetime.to.slice(0, 7);
  const months = Array.from({ length: 12 }, (_, i) => addMonths(last, -i)).filter(
    (month, i) => i === 0 || month >= lifetime.from.slice(0, 7),
  );
  const rows = months.map((month): [Content, Content] => {
    const days = drawDays(history, month, uncheckedDays(history, daysOfMonth(month)), { chosen: query.day, isChecked: false });
    return [month, pending(pageUrl('calendar', { job, group, month, day: query.day, section: 'days' }), days)];
  });
  const values = describeParameters(parameters);
  return [
    inRow(heading('Days'), turnLinks({ job, group }, last, 12)),
    drawRows(rows),
    LEGEND,
    hint(
      `Group ${group}, time zone ${timetable.timezone}${values && `, with ${values}`}. `,
      !document && 'It has no schedule, so its programs are not compared.',
    ),
  ];
}

async function renderDays(viewer: Viewer, query: Query): Promise<Content> {
  const history = await historyOf(viewer, query);
  const month = query.month ?? history.now.slice(0, 7);
  const { periods } = await readDays(viewer, history, daysOfMonth(month));
  return drawDays(history, month, [...periods, ...otherFailures(history, month)], { chosen: query.day, isChecked: true });
}
