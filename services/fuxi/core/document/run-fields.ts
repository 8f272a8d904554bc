/** The fields of a job document that define when it runs, and with which parameters. */
import { z } from 'zod';
import { CronError, isTimeZone, parseCron } from '../../../base/cron.ts';
import { localMsOf } from '../schedule/job-dates.ts';
import { optional } from './optional.ts';

/** A duration such as `90s`: up to six digits and a unit. The limit is enough for any job, and is meant to suit Temporal's timers. */
const TIME = /^[1-9]\d{0,5}[smhd]$/;
export const timeSchema = z.string().regex(TIME, 'must be a time such as "90s", "30m", "12h" or "7d"');

export const dateSchema = z
  .string()
  .refine((date) => !Number.isNaN(localMsOf(date)), 'must be a day such as "2026-01-31", or "2026-01-31T02:15"');

const cronSchema = z.string().superRefine((text, context) => {
  try {
    parseCron(text);
    if (/TZ=/.test(text)) throw new CronError('name the time zone in "timezone"');
  } catch (error) {
    if (!(error instanceof CronError)) throw error;
    context.addIssue({ code: 'custom', message: `is no schedule: ${error.message}` });
  }
});

const WATCHED_MAX = 50;
const watchedSchema = z
  .string()
  .regex(/^(\/|(pangu|oss|file):\/\/|([^\s./\\"*]+\.)?[^\s./\\"*]+$)/, 'must be a path such as /orders/{date}/*.csv, or a SQL table');

export const OVERLAPS = ['wait', 'skip', 'cancel', 'allow'] as const;
export const scheduleSchema = z
  .strictObject({
    cron: optional(cronSchema, 'A cron expression, such as `15 2 * * *`.'),
    onChange: optional(
      z.union([z.literal(true), z.array(watchedSchema).min(1).max(WATCHED_MAX)], 'must be true, or a list of paths and SQL tables'),
      'In place of `cron`: the job runs when one of these paths or SQL tables has a new version. `true` means all that its tasks read.',
    ),
    overlap: z.enum(OVERLAPS).default('wait').describe('Policy for a run that is due while the previous run is still going.'),
    catchUp: timeSchema.default('7d').describe('How late a missed run may still start.'),
  })
  .refine(({ cron, onChange }) => (cron ?? onChange) !== undefined, {
    path: ['cron'],
    message: 'is missing; a schedule needs it, or "onChange"',
  });

export const SUPERSEDED_MAX = 20;
const AFTER_MAX = 50;
/** A job reference: `[<quota group>/]<name>[@<date prefix>]`. */
const EARLIER_JOB = /^([^@/]+\/)*[A-Za-z0-9][\w.-]{0,99}(@\d{4}-\d\d(-\d\d(T\d\d(:\d\d)?)?)?)?$/;

export const RUN_FIELDS = {
  schedule: optional(scheduleSchema, 'When the job runs, once it is installed with `feitian job apply`.'),
  timezone: optional(
    z.string().refine(isTimeZone, 'must be a time zone such as "Europe/Berlin"'),
    "Time zone of `schedule`, `date` and `due`, such as `Europe/Berlin`. Default: 'UTC'",
  ),
  date: optional(
    dateSchema,
    'The value of `{date}`, such as `2026-01-31` or `2026-01-31T02:15`. Default: the scheduled time, or else the start time',
  ),
  parameters: optional(
    z.record(
      z
        .string()
        .regex(/^(?!(date|hour)$)[a-z][a-z0-9_]{0,63}$/, 'a parameter has lowercase letters, digits and "_", and is not "date" or "hour"'),
      z
        // A number in a file or a payload is text by now (written-values.ts).
        .string('must be text; put it in quotes')
        .max(4_096)
        .regex(/^[^\0]*$/)
        .nullable(),
    ),
    'Values for `{name}` in paths, commands and queries. Null marks a parameter that must be set at submission.',
  ),
  supersedes: optional(
    z.array(z.record(z.string(), z.string())).max(SUPERSEDED_MAX),
    'Other values of the parameters. The rows that the job has appended with them for the same period are replaced too.',
  ),
  cleared: optional(
    z.record(
      z.string().regex(/^\d{4}(-\d\d){1,2}(T\d\d(:\d\d)?)?$/, 'must be a period, such as "2026-01", "2026-01-31" or "2026-01-31T02"'),
      z.iso.datetime({ offset: true, error: 'must be a time, such as "2026-02-03T10:15:00Z"' }),
    ),
    'By period, when you confirmed that its appended rows are deleted from a restored table. The period can then be appended once.',
  ),
  after: optional(
    z.strictObject({
      jobs: z
        .array(z.string().regex(EARLIER_JOB, 'must be the name of a job, such as "clean", "clean@{date-1d}" or "research/clean"'))
        .max(AFTER_MAX)
        .default([]),
      files: z
        .array(
          z.string().regex(/^(pangu:\/\/[^/]+\/|file:\/\/\/.|oss:\/\/[^/]+\/)/, 'must be a path such as pangu://local/in/{date}/_SUCCESS'),
        )
        .max(AFTER_MAX)
        .default([]),
      timeout: timeSchema.default('12h'),
    }),
    'The job starts when these jobs have succeeded for the same day, and these files exist.',
  ),
  due: optional(
    z
      .string()
      .refine(
        (due) => TIME.test(due) || /^([01]\d|2[0-3]):[0-5]\d$/.test(due),
        'must be a time of day such as "06:00", or a time such as "3h"',
      ),
    "Deadline after which the job's team is notified: a time of day such as `06:00`, or a duration from the start such as `3h`.",
  ),
};

/** Parses only these fields of a document, ignoring the rest. */
export const runFieldsSchema = z.object(RUN_FIELDS);

/** The jobs and files that a job waits for before it starts. */
export interface JobPrerequisites {
  /** Each job must have succeeded for the dates that begin with `date`, in runs whose parameters don't contradict `parameters`. */
  jobs: { group?: string; name: string; date: string; parameters: Record<string, string> }[];
  files: string[];
  timeoutMs: number;
}

export function groupAndName(path: string): { group?: string; name: string } {
  const at = path.lastIndexOf('/');
  return at < 0 ? { name: path } : { group: path.slice(0, at), name: path.slice(at + 1) };
}

export const describeParameters = (parameters: object = {}): string =>
  Object.entries(parameters)
    .map((pair) => pair.join('='))
    .join(' ');

export function describeAwaitedJob({ group, name, date, parameters }: JobPrerequisites['jobs'][number]): string {
  const values = describeParameters(parameters);
  return `the job ${group === undefined ? '' : `${group}/`}${name} of ${date}${values === '' ? '' : ` (${values})`}`;
}

export function isSeveralTimesADay(cron: string | undefined): boolean {
  if (cron === undefined) return false;
  const { hours, minutes } = parseCron(cron);
  return hours.length * minutes.length > 1;
}
