/**
 * Translates a cron expression into the calendars of a Temporal `ScheduleSpec`. Temporal can parse cron expressions itself, but differs from cron: if
 * both day fields are restricted, it requires both to match. At clock changes (daylight saving time), it drops skipped local times, and runs once or
 * twice at repeated ones, depending on the time zone. These calendars give a skipped or repeated hour exactly one run, at the end of that hour.
 */

import { type ClockChange, clockChanges } from './clock-changes.ts';
import { type Cron, MONTHS, runsOn, WEEKDAYS } from './cron.ts';
import { endOfChange, isWholeHours, runsOfChange, timesWithin, unreliableTimes } from './cron-changes.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from './units.ts';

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
  /** Times to exclude although they match a calendar. */
  skip: Calendar[];
}

/**
 * An interval that stands for a single instant, because calendars can't distinguish the two instants of a repeated local time. Intervals count from
 * 1970, so one whose length is a timestamp first fires at that timestamp. It fires again more than 50 years later, far beyond `YEARS`.
 */
interface Interval {
  every: number;
}

/** Number of years ahead for which clock changes are listed. */
const YEARS = 30;

/** The calendars for `cron`, with the clock changes from `year` on. */
export function cronCalendars(cron: Cron, year: number): CronCalendars {
  const changes = clockChanges(cron.timeZone, { year, years: YEARS });
  const deduplicated = cron.hours.length === 24 ? [] : changes.filter((change) => runsInOrBefore(cron, change));
  const caughtUp = deduplicated.filter((change) => timesWithin(cron, change).length > 0);
  return hourlyInUtc(cron, changes) ?? inTimeZone(cron, changes, deduplicated, caughtUp);
}

/** Like `cronCalendars`, for a schedule in which each run processes one period of data, so that no two runs may be merged (cron-changes.ts). */
export function periodCalendars(cron: Cron, year: number): CronCalendars & { intervals?: Interval[] } {
  const changes = clockChanges(cron.timeZone, { year, years: YEARS });
  const inUtc = changes.every(isWholeHours) && hourlyInUtc(cron, changes);
  if (inUtc) return inUtc;
  const deduplicated = changes.filter((change) => runsInOrBefore(cron, unreliableTimes(change)));
  const caughtUp = deduplicated.filter((change) => runsOfChange(cron, change)[0]?.startMs === endOfChange(change));
  const others = deduplicated.filter((change) => !caughtUp.includes(change)).flatMap((change) => runsOfChange(cron, change));
  return {
    ...inTimeZone(cron, changes, deduplicated.map(unreliableTimes), caughtUp),
    intervals: others.map(({ startMs }) => ({ every: startMs })),
  };
}

/** Whether `cron` runs during a clock change or in the hour before, which Temporal mistakes for the repeated hour in zones east of Greenwich. */
const runsInOrBefore = (cron: Cron, change: ClockChange): boolean =>
  timesWithin(cron, { ...change, fromMs: change.fromMs - HOUR_MS }).length > 0;

/** Expresses an hourly schedule in UTC, because Temporal may skip a run in a repeated local hour. Undefined if that would not be equivalent. */
function hourlyInUtc({ minutes, hours, days, months, weekdays }: Cron, changes: readonly ClockChange[]): CronCalendars | undefined {
  const isHourly = hours.length === 24 && days.length === 31 && months.length === 12 && weekdays.length === 7;
  const [aheadMs, ...others] = new Set(changes.map(({ offsetMs }) => (offsetMs + DAY_MS) % HOUR_MS));
  if (!isHourly || aheadMs === undefined || others.length > 0) return undefined;
  const inUtc = minutes.map((minute) => (minute + 60 - aheadMs / MINUTE_MS) % 60).sort((a, b) => a - b);
  return { timezone: 'UTC', calendars: [{ minute: listOrStar(inUtc, 60), hour: '*' }], skip: [] };
}

/** Builds local-time calendars. The changes in `deduplicated` have their repeated times excluded; those in `caughtUp` get a run at their end. */
function inTimeZone(cron: Cron, changes: ClockChange[], deduplicated: ClockChange[], caughtUp: ClockChange[]): CronCalendars {
  const { days, months, weekdays, isEitherDay, timeZone } = cron;
  const time = { minute: listOrStar(cron.minutes, 60), hour: listOrStar(cron.hours, 24) };
  const ofYear = months.length < 12 ? { month: months.map((month) => MONTHS[month - 1]!) } : {};
  const ofMonth = days.length < 31 ? { dayOfMonth: [...days] } : {};
  const ofWeek = weekdays.length < 7 ? { dayOfWeek: weekdays.map((weekday) => WEEKDAYS[weekday]!) } : {};
  const usual = isEitherDay
    ? [ofMonth, ofWeek].map((day) => ({ ...time, ...ofYear, ...day }))
    : [{ ...time, ...ofYear, ...ofMonth, ...ofWeek }];
  // On a day whose midnight is skipped, Temporal uses the weekday of the previous day.
  const withoutMidnight = changes.filter(({ kind, fromMs }) => kind === 'missing' && fromMs % DAY_MS === 0 && runsOn(cron, fromMs));
  const catchUpMinutes = caughtUp.map(({ untilMs }) => ({ fromMs: untilMs, untilMs: untilMs + MINUTE_MS }));
  const repeated = deduplicated.filter(({ kind }) => kind === 'repeated').flatMap(hoursOf);
  return {
    timezone: timeZone,
    calendars: [
      ...usual,
      ...(weekdays.length < 7 ? onDates(withoutMidnight, () => time, 'no midnight') : []),
      ...onDates(catchUpMinutes, timeOf, 'clocks change'),
    ],
    skip: onDates(repeated, timeOf, 'clocks go back'),
  };
}

const listOrStar = (values: readonly number[], count: number): Numbers => (values.length === count ? '*' : [...values]);

interface Span {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** Splits a span at full hours, because a calendar can only list minutes within one hour. */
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
  return { minute: listOrStar(minutes, 60), hour: [first.getUTCHours()] };
}

/** Calendars for these spans: one per day of the year and time, listing the years in which it occurs. */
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
