/** Parses cron expressions as cron(8) does: five fields or a form such as `@daily`, optionally after a prefix such as `CRON_TZ=Europe/Berlin`. */

import { utcOffsetOf } from './clock-changes.ts';
import { tryOr } from './errors.ts';
import { quantity } from './units.ts';

/** A parsed cron expression. Each field lists all matching values in ascending order. */
export interface Cron {
  readonly minutes: readonly number[];
  readonly hours: readonly number[];
  readonly days: readonly number[];
  /** 1 is January. */
  readonly months: readonly number[];
  /** 0 is Sunday. */
  readonly weekdays: readonly number[];
  /** Day of month and day of week are both restricted, so a day has to match only one of them. */
  readonly isEitherDay: boolean;
  readonly timeZone: string;
}

/** An invalid cron expression. The message is meant for users. */
export class CronError extends Error {}

interface Field {
  readonly what: string;
  readonly min: number;
  readonly max: number;
  readonly names?: readonly string[];
}

/** Names of months and weekdays, spelled as in Temporal's SDK. */
export const MONTHS = [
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
export const WEEKDAYS = ['SUNDAY', 'MONDAY', 'TUESDAY', 'WEDNESDAY', 'THURSDAY', 'FRIDAY', 'SATURDAY'] as const;
const MINUTE: Field = { what: 'minute', min: 0, max: 59 };
const HOUR: Field = { what: 'hour', min: 0, max: 23 };
const DAY: Field = { what: 'day of the month', min: 1, max: 31 };
const MONTH: Field = { what: 'month', min: 1, max: 12, names: MONTHS };
/** 7 is Sunday too. */
const WEEKDAY: Field = { what: 'day of the week', min: 0, max: 7, names: WEEKDAYS };

const SHORT_FORMS: Readonly<Record<string, string>> = {
  '@yearly': '0 0 1 1 *',
  '@annually': '0 0 1 1 *',
  '@monthly': '0 0 1 * *',
  '@weekly': '0 0 * * 0',
  '@daily': '0 0 * * *',
  '@midnight': '0 0 * * *',
  '@hourly': '0 * * * *',
};

/** Days of each month, in a leap year. */
const DAYS_MAX = [31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];

/** Errors: CronError. */
export function parseCron(text: string): Cron {
  const [, timeZone = 'UTC', times = ''] = /^\s*(?:(?:CRON_)?TZ=(\S*)\s+)?(.*?)\s*(?:\s#.*)?$/s.exec(text) ?? [];
  if (!isTimeZone(timeZone)) throw new CronError(`there is no time zone "${timeZone}"; one is called Europe/Berlin, for example`);
  const fields = (SHORT_FORMS[times.toLowerCase()] ?? times).split(/\s+/);
  if (fields.length !== 5) throw new CronError(fieldCountProblem(times, fields));
  const [minute, hour, day, month, weekday] = fields as [string, string, string, string, string];
  const cron: Cron = {
    minutes: valuesOf(minute, MINUTE),
    hours: valuesOf(hour, HOUR),
    days: valuesOf(day, DAY),
    months: valuesOf(month, MONTH),
    weekdays: [...new Set(valuesOf(weekday, WEEKDAY).map((value) => value % 7))].sort(),
    // As in cron, a field that begins with an asterisk counts as unrestricted, even if it has a step.
    isEitherDay: !day.startsWith('*') && !weekday.startsWith('*'),
    timeZone,
  };
  if (!cron.isEitherDay && !cron.months.some((each) => cron.days.some((value) => value <= DAYS_MAX[each - 1]!)))
    throw new CronError(`it never runs, because no such month has a day ${cron.days.join(' or ')}`);
  return cron;
}

/** Whether the schedule runs on the day of a local time, which is given as if it were in UTC. */
export function runsOn({ days, months, weekdays, isEitherDay }: Cron, localMs: number): boolean {
  const date = new Date(localMs);
  if (!months.includes(date.getUTCMonth() + 1)) return false;
  const [day, weekday] = [days.includes(date.getUTCDate()), weekdays.includes(date.getUTCDay())];
  return isEitherDay ? day || weekday : day && weekday;
}

export function isTimeZone(name: string): boolean {
  return tryOr(() => utcOffsetOf(name) !== undefined, false);
}

function fieldCountProblem(times: string, { length }: readonly string[]): string {
  const five = 'write five fields: minute, hour, day of the month, month and day of the week';
  if (times.startsWith('@')) return `"${times}" is not known here; ${five}, or one of ${Object.keys(SHORT_FORMS).join(', ')}`;
  const why = length === 6 || length === 7 ? '; seconds and years cannot be given' : '';
  return `it has ${quantity(times === '' ? 0 : length, 'field')}${why}; ${five}`;
}

/** Reads a list such as `1-5,10-50/10` or `MON-FRI`. */
function valuesOf(text: string, field: Field): number[] {
  const { what, min, max } = field;
  const values = new Set<number>();
  for (const part of text.split(',')) {
    const [, first = '', last, step] = /^([^-/]+)(?:-([^-/]+))?(?:\/(\d+))?$/.exec(part) ?? [];
    if (first === '' || step === '0' || (first === '*' && last !== undefined)) throw new CronError(`the ${what} "${part}" cannot be read`);
    const from = first === '*' ? min : numberOf(first, field);
    // `5/15` means from 5 to the field's maximum.
    const until = last !== undefined ? numberOf(last, field) : first === '*' || step !== undefined ? max : from;
    if (until < from) throw new CronError(`${what} ${part} ends before it begins; write two parts, such as ${first}-${max},${min}-${last}`);
    for (let value = from; value <= until; value += Number(step ?? 1)) values.add(value);
  }
  return [...values].sort((a, b) => a - b);
}

function numberOf(text: string, { what, min, max, names = [] }: Field): number {
  const named = names.filter((name) => text.length > 1 && name.toLowerCase().startsWith(text.toLowerCase()));
  if (named.length === 1) return names.indexOf(named[0]!) + min;
  if (!/^\d+$/.test(text)) throw new CronError(`the ${what} "${text}" cannot be read${text === '?' ? '; write * for any' : ''}`);
  const value = Number(text);
  if (value < min || value > max) throw new CronError(`${what} ${text} is not within ${min} and ${max}`);
  return value;
}
