import { describe, expect, test } from 'vitest';
import { parseCron } from '../../../services/base/cron.ts';
import { type Calendar, type CronCalendars, cronCalendars } from '../../../services/base/cron-calendars.ts';

/** Calendars cached by cron line, because they are slow to compute. */
const known = new Map<string, CronCalendars>();

function calendarsOf(cron: string): CronCalendars {
  const calendars = known.get(cron) ?? cronCalendars(parseCron(cron), 2027);
  known.set(cron, calendars);
  return calendars;
}

/** The local times of a day that match, as Temporal compares them: all fields of a calendar, and none of those to skip. */
function timesOn(cron: string, day: string): string[] {
  const { calendars, skip } = calendarsOf(cron);
  const date = new Date(`${day}T00:00Z`);
  const weekday = ['SUNDAY', 'MONDAY', 'TUESDAY', 'WEDNESDAY', 'THURSDAY', 'FRIDAY', 'SATURDAY'][date.getUTCDay()];
  const month = { 1: 'JANUARY', 3: 'MARCH', 10: 'OCTOBER' }[date.getUTCMonth() + 1];
  const has = (values: readonly unknown[] | '*' | undefined, value: unknown): boolean =>
    values === undefined || values === '*' || values.includes(value);
  const matches = (hour: number, minute: number) => (each: Calendar) =>
    has(each.minute, minute) &&
    has(each.hour, hour) &&
    has(each.dayOfMonth, date.getUTCDate()) &&
    has(each.month, month) &&
    has(each.dayOfWeek, weekday) &&
    has(each.year, date.getUTCFullYear());
  const times: string[] = [];
  for (let hour = 0; hour < 24; hour++)
    for (let minute = 0; minute < 60; minute++)
      if (calendars.some(matches(hour, minute)) && !skip.some(matches(hour, minute)))
        times.push([hour, minute].map((value) => String(value).padStart(2, '0')).join(':'));
  return times;
}

test('a schedule runs on either day if the days of the month and of the week are both restricted', () => {
  const days = Array.from({ length: 14 }, (_, i) => `2027-01-${String(i + 1).padStart(2, '0')}`);
  const runs = (cron: string): string[] => days.filter((day) => timesOn(cron, day).length > 0).map((day) => day.slice(-2));
  expect(runs('0 3 3 * 4')).toEqual(['03', '07', '14']);
  expect(runs('0 3 */2 * 1')).toEqual(['11']);
  expect(runs('0 3 * * 7')).toEqual(['03', '10']);
  expect(runs('0 3 * 2 *')).toEqual([]);
});

/** Clocks go forward from 2:00 on March 28, and back from 3:00 on October 31. */
describe('in the night in which clocks change in Berlin', () => {
  const inBerlin = (cron: string, day: string): string[] => timesOn(`CRON_TZ=Europe/Berlin ${cron}`, day);

  test('what runs in the missing hour runs once, when it is over', () => {
    // There is no 2:30, so Temporal starts nothing then.
    expect(inBerlin('30 2 * * *', '2027-03-28')).toEqual(['02:30', '03:00']);
    expect(inBerlin('*/30 2 * * 7', '2027-03-28')).toEqual(['02:00', '02:30', '03:00']);
    expect(inBerlin('30 2 * * *', '2027-03-21')).toEqual(['02:30']);
    expect(inBerlin('30 2 * * 1-5', '2027-03-28')).toEqual([]);
  });

  test('what runs in the repeated hour runs once, when it is over', () => {
    expect(inBerlin('*/30 2 * * *', '2027-10-31')).toEqual(['03:00']);
    expect(inBerlin('30 2 * * *', '2027-10-30')).toEqual(['02:30']);
  });

  test('the repeated hour is left out for what runs in the hour before, which Temporal would start again in it', () => {
    expect(calendarsOf('CRON_TZ=Europe/Berlin 30 1 * * *').skip).toContainEqual(expect.objectContaining({ hour: [2], dayOfMonth: [31] }));
    expect(inBerlin('30 1 * * *', '2027-10-31')).toEqual(['01:30']);
  });

  test('all else runs as on other days', () => {
    for (const day of ['2027-03-28', '2027-10-31']) expect(inBerlin('0 1,3 * * *', day)).toEqual(['01:00', '03:00']);
    expect(calendarsOf('CRON_TZ=Europe/Berlin 5 * * * *')).toEqual({
      timezone: 'UTC',
      calendars: [{ minute: [5], hour: '*' }],
      skip: [],
    });
    expect(calendarsOf('CRON_TZ=Asia/Kolkata 5 * * * *').timezone).toBe('Asia/Kolkata');
  });
});

test('a day without midnight has its runs, also if it is named by its weekday', () => {
  const { calendars } = calendarsOf('CRON_TZ=America/Havana 0 0,9 * * 0');
  expect(calendars).toContainEqual(
    expect.objectContaining({ hour: [0, 9], month: ['MARCH'], dayOfMonth: [14], year: [2027, 2032, 2038, 2049, 2055] }),
  );
  expect(timesOn('CRON_TZ=America/Havana 0 0,9 * * 0', '2027-03-14')).toEqual(['00:00', '01:00', '09:00']);
});
