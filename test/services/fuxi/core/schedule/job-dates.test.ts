import { expect, test } from 'vitest';
import { timetableOf } from '../../../../../services/base/timetable.ts';
import { dueMsOf, localMsOf, withDate } from '../../../../../services/fuxi/core/schedule/job-dates.ts';

const inBerlin = (cron: string) => timetableOf({ timezone: 'Europe/Berlin', schedule: { cron } });

test('the date is the local time, unless the document has one', () => {
  const atMs = Date.parse('2026-06-30T22:30Z');
  expect(withDate({ timezone: 'Europe/Berlin' }, atMs)).toMatchObject({ date: '2026-07-01T00:30' });
  expect(withDate({ date: '2020-01-01' }, atMs)).toEqual({ date: '2020-01-01' });
  expect(withDate({ name: 'plain' }, atMs)).toEqual({ name: 'plain' });
});

test.each(['2026-02-30', '2026-1-1', '2026-01-01T24:00', '2026-01-01T02'])('%s is no date', (date) => {
  expect(localMsOf(date)).toBeNaN();
});

test.each([
  ['3h', '2026-01-10T01:15Z', '2026-01-10T04:15Z'],
  ['06:00', '2026-01-10T01:15Z', '2026-01-10T05:00Z'],
  ['06:00', '2026-03-28T22:00Z', '2026-03-29T04:00Z'],
  ['06:00', '2026-10-24T21:00Z', '2026-10-25T05:00Z'],
])('a job that is due at %s and starts at %s is late at %s', (due, from, late) => {
  expect(dueMsOf(due, 'Europe/Berlin', Date.parse(from))).toBe(Date.parse(late));
});

test('the dates of a backfill are the times of the schedule on both days and between them', () => {
  expect(inBerlin('15 2 * * 1-5').dates('2026-01-02', '2026-01-05', 10)).toEqual(['2026-01-02T02:15', '2026-01-05T02:15']);
  expect(inBerlin('* * * * *').dates('2026-01-01T23:59', '2026-01-02T00:00', 10)).toEqual(['2026-01-01T23:59', '2026-01-02T00:00']);
  expect(inBerlin('* * * * *').dates('2000-01-01', '2026-01-01', 10)).toHaveLength(11);
});

test.each([
  ['30 2 * * *', '2026-03-29', ['02:30']],
  ['30 2 * * *', '2026-10-25', ['02:30']],
  ['30 * * * *', '2026-03-29', ['00:30', '01:30', '03:30']],
  ['30 * * * *', '2026-10-25', ['00:30', '01:30', '02:30']],
])('a backfill of "%s" on %s, when clocks change, has the times of the schedule', (cron, day, times) => {
  expect(inBerlin(cron).dates(day, day, 2)).toEqual(times.map((time) => `${day}T${time}`));
});
