/**
 * Says in the words of a Temporal Schedule when a line of a crontab runs. The result is a part of a `ScheduleSpec`.
 *
 * Temporal reads such lines itself, but not like cron: if both days are restricted, it wants both to match. And in the nights in which clocks change, it leaves
 * out times that do not exist, and starts once or twice at those that come twice, depending on the time zone. So the hour that is missing or repeated gets one
 * run, when it is over.
 */
import { type ClockChange, clockChanges } from './clock-changes.ts';
import { type Cron, runsOn } from './cron.ts';
import { endOf, isWholeHours, runsOfChange, timesWithin, unreliableTimes } from './cron-changes.ts';

/** The names of months in Temporal's SDK. */
const MONTHS = [
  'JANUARY',
  'FEBRUARY',
  'MARCH',
  'APRIL',
  'MAY',
  'JUNE',
  'JULY',
  'AUGUST',
  'SEPTEMBER',
  'OCTOBER',
  'NOVEMBER',
  'DECEMBER',
] as const;
const WEEKDAYS = ['SUNDAY', 'MONDAY', 'TUESDAY', 'WEDNESDAY', 'THURSDAY', 'FRIDAY', 'SATURDAY'] as const;

type Numbers = number[] | '*';

export interface Calendar {
  minute: Numbers;
  hour: Numbers;
  dayOfMonth?: Numbers;
  month?: (typeof MONTHS)[number][];
  dayOfWeek?: (typeof WEEKDAYS)[number][];
  year?: number[];
  comment?: string;
}

export interface CronCalendars {
  timezone: string;
  calendars: Calendar[];
  /** Times that match a calendar, and yet are left out. */
  skip: Calendar[];
}

/**
 * Intervals count from 1970, so one that is as long as the time since then names an instant. No calendar can tell the two instants of a repeated time apart. The
 * interval matches again more than 50 years later, far beyond `YEARS`.
 */
interface Interval {
  every: number;
}

/** The number of years for which the changes of clocks are listed. */
const YEARS = 30;
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

/** `year`: the present one. */
export function cronCalendars(cron: Cron, year: number): CronCalendars {
  const changes = clockChanges(cron.timeZone, { year, years: YEARS });
  const changing = cron.hours.length === 24 ? [] : changes.filter((change) => runsInOrBefore(cron, change));
  const late = changing.filter((change) => timesWithin(cron, change).length > 0);
  return hourlyInUtc(cron, changes) ?? inTimeZone(cron, changes, changing, late);
}

/** The same for a schedule whose times stand for periods of data, so that none of them may be merged with another (cron-changes.ts). */
export function periodCalendars(cron: Cron, year: number): CronCalendars & { intervals?: Interval[] } {
  const changes = clockChanges(cron.timeZone, { year, years: YEARS });
  const inUtc = changes.every(isWholeHours) && hourlyInUtc(cron, changes);
  if (inUtc) return inUtc;
  const changing = changes.filter((change) => runsInOrBefore(cron, unreliableTimes(change)));
  const late = changing.filter((change) => runsOfChange(cron, change)[0]?.startMs === endOf(change));
  const others = changing.filter((change) => !late.includes(change)).flatMap((change) => runsOfChange(cron, change));
  return {
    ...inTimeZone(cron, changes, changing.map(unreliableTimes), late),
    intervals: others.map(({ startMs }) => ({ every: startMs })),
  };
}

/** East of Greenwich, Temporal takes the hour before the repeated one for it, and starts its runs again an hour later. */
const runsInOrBefore = (cron: Cron, change: ClockChange): boolean =>
  timesWithin(cron, { ...change, fromMs: change.fromMs - HOUR_MS }).length > 0;

/** Temporal may skip one run in an hour that is repeated. Where clocks change by whole hours, a schedule that runs every hour means the same in UTC. */
function hourlyInUtc({ minutes, hours, days, months, weekdays }: Cron, changes: readonly ClockChange[]): CronCalendars | undefined {
  const isHourly = hours.length === 24 && days.length === 31 && months.length === 12 && weekdays.length === 7;
  const [aheadMs, ...others] = new Set(changes.map(({ offsetMs }) => (offsetMs + DAY_MS) % HOUR_MS));
  if (!isHourly || aheadMs === undefined || others.length > 0) return undefined;
  const inUtc = minutes.map((minute) => (minute + 60 - aheadMs / MINUTE_MS) % 60).sort((a, b) => a - b);
  return { timezone: 'UTC', calendars: [{ minute: allOr(inUtc, 60), hour: '*' }], skip: [] };
}

/** @param changing the changes whose repeated times are left out @param late those that get a run when they are over */
function inTimeZone(cron: Cron, changes: ClockChange[], changing: ClockChange[], late: ClockChange[]): CronCalendars {
  const { days, months, weekdays, isEitherDay, timeZone } = cron;
  const time = { minute: allOr(cron.minutes, 60), hour: allOr(cron.hours, 24) };
  const ofYear = months.length < 12 ? { month: months.map((month) => MONTHS[month - 1]!) } : {};
  const ofMonth = days.length < 31 ? { dayOfMonth: [...days] } : {};
  const ofWeek = weekdays.length < 7 ? { dayOfWeek: weekdays.map((weekday) => WEEKDAYS[weekday]!) } : {};
  const usual = isEitherDay
    ? [ofMonth, ofWeek].map((day) => ({ ...time, ...ofYear, ...day }))
    : [{ ...time, ...ofYear, ...ofMonth, ...ofWeek }];
  // On a day that has no midnight, Temporal sees the weekday of the day before.
  const withoutMidnight = changes.filter(({ kind, fromMs }) => kind === 'missing' && fromMs % DAY_MS === 0 && runsOn(cron, fromMs));
  const instead = late.map(({ untilMs }) => ({ fromMs: untilMs, untilMs: untilMs + MINUTE_MS }));
  const repeated = changing.filter(({ kind }) => kind === 'repeated').flatMap(hoursOf);
  return {
    timezone: timeZone,
    calendars: [
      ...usual,
      ...(weekdays.length < 7 ? onDates(withoutMidnight, () => time, 'no midnight') : []),
      ...onDates(instead, timeOf, 'clocks change'),
    ],
    skip: onDates(repeated, timeOf, 'clocks go back'),
  };
}

const allOr = (values: readonly number[], count: number): Numbers => (values.length === count ? '*' : [...values]);

interface Span {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** A calendar can only name minutes of one hour. */
function hoursOf({ fromMs, untilMs }: Span): Span[] {
  const hours: Span[] = [];
  for (let ms = fromMs; ms < untilMs; ) {
    const nextMs = Math.min((Math.floor(ms / HOUR_MS) + 1) * HOUR_MS, untilMs);
    hours.push({ fromMs: ms, untilMs: nextMs });
    ms = nextMs;
  }
  return hours;
}

function timeOf({ fromMs, untilMs }: Span): Pick<Calendar, 'minute' | 'hour'> {
  const first = new Date(fromMs);
  const minutes = Array.from({ length: (untilMs - fromMs) / MINUTE_MS }, (_, i) => first.getUTCMinutes() + i);
  return { minute: allOr(minutes, 60), hour: [first.getUTCHours()] };
}

/** One calendar for each day of the year, with the years in which clocks change on that day. */
function onDates(spans: readonly Span[], timeOf: (span: Span) => Pick<Calendar, 'minute' | 'hour'>, comment: string): Calendar[] {
  const calendars = new Map<string, Calendar & { year: number[] }>();
  for (const span of spans) {
    const date = new Date(span.fromMs);
    const days = { ...timeOf(span), month: [MONTHS[date.getUTCMonth()]!], dayOfMonth: [date.getUTCDate()], comment };
    const key = JSON.stringify(days);
    const { year } = calendars.get(key) ?? { year: [] };
    calendars.set(key, { ...days, year: [...year, date.getUTCFullYear()] });
  }
  return [...calendars.values()];
}
