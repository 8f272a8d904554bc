/**
 * The checks of `feitian job` on a job document and its schedule, repeated in the workflow for jobs that a plain Temporal client has started. The
 * placeholders `{date}` and `{hour}` are replaced by the job's date only if the document is *dated*: it has a field such as `timezone` or `date`.
 */

import { asWarnings, joinNotes, type Notes } from '../../../base/notes.ts';
import type { Problem } from '../../../base/problems.ts';
import { localMsOf, timetableOf } from '../../../base/timetable.ts';
import { parseJob } from '../document/document.ts';
import { isDated, type JsonObject, mentionsDate, mentionsHour } from './job-dates.ts';
import type { ScheduleFields } from './run-identity.ts';

const YEAR_MS = 365 * 86_400_000;
/** Allowed clock skew: a client's clock can be ahead of Temporal's. */
const CLOCK_SKEW_MS = 60_000;

export const hasUnfilledDate = (document: unknown): boolean => !isDated(document) && mentionsDate(document);

const needsDate = (document: JsonObject): boolean =>
  mentionsDate(document) || ['after', 'due'].some((field) => document[field] !== undefined);

/** Problems of a document that a schedule starts repeatedly. `schedule` is undefined if it can't be read. */
export function scheduledProblems(document: JsonObject, schedule: ScheduleFields | undefined): Problem[] {
  if (document.date !== undefined) return [{ path: 'date', message: 'would be the same in all runs of the schedule; remove it' }];
  if (hasUnfilledDate(document)) {
    const why = 'is missing, so {date} and {hour} would stay plain text in each run of the schedule';
    return [
      { path: 'timezone', message: `${why}; add it, such as "${schedule?.timezone ?? 'UTC'}". For the text itself, then write {{date}}` },
    ];
  }
  const hasZone = schedule !== undefined || document.timezone !== undefined || document.schedule !== undefined;
  if (hasZone || !needsDate(document)) return [];
  return [{ path: 'timezone', message: 'is missing, and the schedule that has started this job is gone, so its date is unknown; add it' }];
}

/** Temporal's older `cronSchedule` creates each run when the previous one ends, and does not pass it the scheduled time. */
export const cronWorkflowProblems = (document: JsonObject): Problem[] =>
  needsDate(document)
    ? [{ path: '', message: 'uses its date, which is unknown in a workflow with a "cronSchedule"; start it with a Temporal Schedule' }]
    : [];

/** Whether the job must run only once in an hour that a clock change repeats, to avoid duplicate work. A job that merely refreshes data runs twice. */
export function runsOncePerDate(document: JsonObject): boolean {
  const { cron } = timetableOf(document);
  return mentionsHour(document) || (cron !== undefined && cron.hours.length < 24);
}

/** Notes for the user about a job that was not started by a schedule. */
export const unscheduledNotes = (document: JsonObject): Notes =>
  joinNotes(
    asWarnings(
      hasUnfilledDate(document)
        ? ['{date} and {hour} stay plain text here; to fill them in, add a "timezone" or a "date" to the document']
        : [],
    ),
    document.schedule !== undefined && document.date === undefined
      ? ['"schedule" has no effect here, and the job runs once; to run it by its schedule: feitian job apply FILE']
      : [],
  );

/** Notes for the user about a job whose schedule was not created by `feitian job`. */
export function scheduleNotes(document: JsonObject, schedule: ScheduleFields, plannedMs: number): Notes {
  const timetable = timetableOf(schedule);
  const nowMs = localMsOf(timetable.dateAt(plannedMs));
  const [skipped] = timetable.skippedDates(nowMs, nowMs + YEAR_MS);
  const { timezone } = document;
  const differs = timezone !== undefined && schedule.timezone !== undefined && timezone !== schedule.timezone;
  const lacksVariables = !isDated(document) && /FEITIAN_(DATE|HOUR)/.test(JSON.stringify(document));
  return joinNotes(
    asWarnings(lacksVariables ? ['FEITIAN_DATE and FEITIAN_HOUR are not set; to get them, add a "timezone" to the document'] : []),
    asWarnings(
      differs ? [`its date is that of ${timezone}, as its document says, but its schedule has the time zone ${schedule.timezone}`] : [],
    ),
    skipped
      ? [`its schedule will leave out the run of ${skipped}, a time that the clock skips; one from "feitian job apply" would not`]
      : [],
  );
}

/** A backfill's history holds the document once per date, and Temporal ends a workflow at 50 MB. */
const BACKFILL_BYTES_MAX = 30_000_000;

/** Validates a backfill (one job run for many dates): finds an invalid document, future dates, which have no data yet, and duplicates. */
export function backfillProblems(job: JsonObject, dates: readonly string[], nowMs: number): Problem[] {
  const parsed = parseJob({ ...job, date: dates[0] });
  if (!parsed.ok) return parsed.problems.map(({ path, message }) => ({ path: path === '' ? 'job' : `job.${path}`, message }));
  const now = timetableOf({ timezone: job.timezone }).dateAt(nowMs + CLOCK_SKEW_MS);
  const times = dates.map(localMsOf);
  const hasInlineData = job.files !== undefined || Object.values(parsed.job.tasks).some(({ forEach }) => forEach);
  const datesMax = hasInlineData ? Math.floor(BACKFILL_BYTES_MAX / JSON.stringify(job).length) : dates.length;
  const future = times.findIndex((ms) => ms > localMsOf(now));
  const twice = times.findIndex((ms, i) => times.indexOf(ms) < i);
  return [
    ...(dates.length > datesMax
      ? [{ path: 'dates', message: `has ${dates.length} dates, but a document of this size allows ${datesMax} at a time` }]
      : []),
    ...(future < 0 ? [] : [{ path: `dates[${future}]`, message: `is in the future: it is ${now}` }]),
    ...(twice < 0 ? [] : [{ path: `dates[${twice}]`, message: 'is in the list twice' }]),
  ];
}
