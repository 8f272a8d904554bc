/**
 * Checks the dates of schedules in a time zone for two years. A real Temporal says when each run starts, with Go's zone rules and calendars. Postgres says which
 * hours and days there are, with rules of its own.
 */
import type { Client } from '@temporalio/client';
import { msToTs, tsToMs } from '@temporalio/common';
import { TestWorkflowEnvironment } from '@temporalio/testing';
import postgres, { type Sql } from 'postgres';
import { ensureTemporalCli } from '../../infra/setup/temporal.ts';
import { cronOf } from '../../infra/temporal/job-schedules.ts';
import { DYNAMIC_CONFIG } from '../../infra/temporal-server/dev-server.ts';
import { periodCalendars } from '../../services/base/cron-calendars.ts';
import { timetableOf } from '../../services/base/timetable.ts';
import { fillDocument } from '../../services/fuxi/core/document/placeholders.ts';
import { runsOncePerDate } from '../../services/fuxi/core/schedule/start-checks.ts';
import { withPostgres } from './postgres.ts';

/** Past years, on whose rules all three agree. */
const YEAR = 2024;
const DAY_MS = 86_400_000;
const TIMES_LISTED_MAX = 1_000;

type Span = [firstDay: string, lastDay: string];
const TWO_YEARS: Span = [`${YEAR}-01-02`, `${YEAR + 1}-12-30`];

interface Kind {
  cron: string;
  /** The placeholders for the period of a run and for the one before it. */
  period: string;
  before?: string;
  /** Picks its periods from the existing local hours, such as `2024-03-31T03`. */
  periods(hours: string[]): string[];
  isFrequent?: true;
}

const distinct = (values: string[]): string[] => [...new Set(values)];
const days = (hours: string[]): string[] => distinct(hours.map((hour) => hour.slice(0, 10)));
const isOn = (weekday: number) => (date: string) => new Date(date.slice(0, 10)).getUTCDay() === weekday;
const HOURS = { period: '{date}T{hour}', before: '{date-1h}T{hour-1h}', periods: (hours: string[]) => hours, isFrequent: true } as const;
const DAYS = { period: '{date}', before: '{date-1d}', periods: days };

const USUAL: Kind[] = [
  { cron: '5 * * * *', ...HOURS },
  { cron: '30 23 * * *', ...DAYS },
  { cron: '0 0 * * 0', period: '{date}', before: '{date-1w}', periods: (hours) => days(hours).filter(isOn(0)) },
  {
    cron: '30 0 1 * *',
    period: '{date:yyyy-MM}',
    before: '{date-1M:yyyy-MM}',
    periods: (hours) => days(hours).flatMap((day) => (day.endsWith('-01') ? day.slice(0, 7) : [])),
  },
];
/** For zones whose clocks change: schedules that Temporal can't run in UTC. */
const AT_CHANGES: Kind[] = [
  { cron: '0 0-11,13-23 * * *', period: HOURS.period, periods: (hours) => hours.filter((hour) => !hour.endsWith('T12')), isFrequent: true },
  { cron: '20 * * * 0', period: HOURS.period, periods: (hours) => hours.filter(isOn(0)), isFrequent: true },
  {
    cron: '0 */2 * * *',
    period: HOURS.period,
    before: '{date-2h}T{hour-2h}',
    periods: (hours) => days(hours).flatMap((day) => Array.from({ length: 12 }, (_, i) => `${day}T${String(2 * i).padStart(2, '0')}`)),
    isFrequent: true,
  },
];

export async function withZoneServers(use: (client: Client, sql: Sql) => Promise<void>): Promise<void> {
  const extraArgs = Object.entries(DYNAMIC_CONFIG).flatMap(([key, value]) => ['--dynamic-config-value', `${key}=${value}`]);
  const executable = { type: 'existing-path' as const, path: (await ensureTemporalCli()).path };
  const server = { executable, extraArgs, log: { format: 'json', level: 'error' } };
  const [temporal, database] = await Promise.all([TestWorkflowEnvironment.createLocal({ server }), withPostgres()]);
  const sql = postgres(database.url);
  try {
    await use(temporal.client, sql);
  } finally {
    await sql.end();
    await Promise.all([temporal.teardown(), database.stop()]);
  }
}

/** The zones of the system that Postgres knows too. Those in one list have had the same offsets from UTC at all times of these years. */
export async function zonesByRules(sql: Sql): Promise<string[][]> {
  const rows = await sql<{ zones: string[] }[]>`
    with days as (
      select name, at, (at at time zone name) - (at at time zone 'UTC') as ahead,
        ((at + interval '24 hours') at time zone name) - (at at time zone name) <> interval '1 day' as changes
      from pg_timezone_names, generate_series(${`${YEAR}-01-01Z`}::text::timestamptz, ${`${YEAR + 2}-01-01Z`}::text::timestamptz, '24 hours') at
      where name = any(${[...Intl.supportedValuesOf('timeZone'), 'UTC']}))
    select array_agg(name order by name) as zones from (
      select name, string_agg((minute at time zone name)::text, ',' order by minute) as rules
      from days, generate_series(at, at + interval '24 hours', '15 minutes') minute
      where changes or at = ${`${YEAR}-01-01Z`}::text::timestamptz group by name) ruled
    group by rules order by 1`;
  return rows.map(({ zones }) => zones);
}

/** @param isQuick schedules with many runs are checked only on the days around clock changes, and a zone without any has only two. @returns the number of runs that were checked */
export async function checkZone(client: Client, sql: Sql, timezone: string, { isQuick }: { isQuick: boolean }): Promise<number> {
  const { hours, changes } = await clockOf(sql, timezone);
  const shifted = (day: string, by: number): string => new Date(Date.parse(day) + by * DAY_MS).toISOString().slice(0, 10);
  const changeDays = changes.length > 0 ? changes.map((time) => time.slice(0, 10)) : [`${YEAR}-02-29`];
  const around = changeDays.map((day): Span => [shifted(day, -1), shifted(day, 1)]);
  // The first time that is missing or comes twice.
  const within = distinct(changes.map((time) => `${Number(time.slice(14))} ${Number(time.slice(11, 13))} * * *`));
  const hourly = distinct(changes.map((time) => `${Number(time.slice(14))} * * * *`)).filter((cron) => !cron.startsWith('0 '));
  const atChanges = [...AT_CHANGES, ...within.map((cron) => ({ cron, ...DAYS })), ...hourly.map((cron) => ({ cron, ...HOURS }))];
  const kinds: Kind[] = changes.length > 0 ? [...USUAL, ...atChanges] : USUAL.slice(0, isQuick ? 2 : undefined);
  let runs = 0;
  for (const kind of kinds) {
    const document = { timezone, schedule: { cron: kind.cron }, after: { files: [kind.period, kind.before ?? ''] } };
    const timetable = timetableOf(document);
    const schedule = await client.schedule.create({
      scheduleId: `${timezone} ${kind.cron}`,
      spec: periodCalendars(cronOf(document), YEAR),
      action: { type: 'startWorkflow', workflowType: 'none', taskQueue: 'none' },
      state: { paused: true },
    });
    for (const [from, to] of isQuick && kind.isFrequent ? around : [TWO_YEARS]) {
      const what = `"${kind.cron}" in ${timezone} from ${from} to ${to}`;
      const isWithin = (date: string): boolean => date.slice(0, 10) >= from && date.slice(0, 10) <= to;
      const starts = new Set(await startsOf(client, schedule.scheduleId, Date.parse(from) - DAY_MS, Date.parse(to) + 2 * DAY_MS));
      const isOnce = runsOncePerDate(document);
      const working = [...starts].filter((ms) => !(isOnce && starts.has(timetable.repeatedStartMs(ms) ?? Number.NaN)));
      const dates = working.map((ms) => timetable.dateAt(ms)).filter(isWithin);
      assertSame(`the backfill of ${what}`, timetable.dates(from, to), dates.sort());

      const filled = dates.map(
        (date) => (fillDocument(document, { date, timetable, parameters: {} }).filled as typeof document).after.files,
      );
      const [periods, before] = [filled.map(([period]) => period!), filled.map(([, period]) => period!)];
      const expected = kind.periods(hours.filter(isWithin));
      assertSame(`the periods of ${what}`, periods, expected);
      if (kind.before) assertSame(`the periods before those of ${what}`, before.slice(1), expected.slice(0, -1));
      runs += dates.length;
    }
    if (!isQuick) await schedule.delete();
  }
  return runs;
}

/** The local hours that exist in these years, and the first missing or repeated time of each clock change. */
async function clockOf(sql: Sql, timezone: string): Promise<{ hours: string[]; changes: string[] }> {
  const [clock] = await sql<{ hours: string[]; changes: string[] | null }[]>`
    with times as (
      select at at time zone ${timezone} as local, (at + interval '30 minutes') at time zone ${timezone} as next
      from generate_series(${`${YEAR}-01-01Z`}::text::timestamptz, ${`${YEAR + 2}-01-01Z`}::text::timestamptz, '30 minutes') at)
    select (select array_agg(to_char(hour, 'YYYY-MM-DD"T"HH24') order by hour) from (select distinct date_trunc('hour', local) as hour from times) h) as hours,
      (select array_agg(to_char(least(local + interval '30 minutes', next), 'YYYY-MM-DD"T"HH24:MI')) from times where next - local <> interval '30 minutes') as changes`;
  return { hours: clock!.hours, changes: clock!.changes ?? [] };
}

async function startsOf({ workflowService, options }: Client, scheduleId: string, fromMs: number, untilMs: number): Promise<number[]> {
  const { startTime } = await workflowService.listScheduleMatchingTimes({
    namespace: options.namespace,
    scheduleId,
    startTime: msToTs(fromMs),
    endTime: msToTs(untilMs),
  });
  const starts = startTime.map((time) => tsToMs(time));
  return starts.length < TIMES_LISTED_MAX
    ? starts
    : [...starts, ...(await startsOf({ workflowService, options } as Client, scheduleId, starts.at(-1)!, untilMs))];
}

function assertSame(what: string, actual: string[], expected: string[]): void {
  const at = Array.from({ length: Math.max(actual.length, expected.length) }).findIndex((_, i) => actual[i] !== expected[i]);
  const near = (values: string[]): string => values.slice(Math.max(0, at - 1), at + 3).join(' ');
  if (at >= 0) throw new Error(`${what}: ${near(actual)} instead of ${near(expected)}`);
}
