import { expect, test } from 'vitest';
import { timetableOf } from '../../../../../services/base/timetable.ts';
import { scheduleChange } from '../../../../../services/fuxi/core/schedule/schedule-change.ts';

/** A Wednesday. */
const NOW_MS = Date.parse('2026-01-14T12:30Z');
const of = (cron: string, timezone = 'UTC') => timetableOf({ timezone, schedule: { cron } });

test.each([
  ['0 18 * * *', '0 6 * * *', ['2026-01-14T06:00']],
  ['50 * * * *', '10 * * * *', ['2026-01-14T12:10']],
  ['0 6,18 * * *', '0 5,11 * * *', ['2026-01-14T11:00']],
  ['0 18 * * 1-5', '0 6 * * 1-5', ['2026-01-14T06:00']],
  ['0 6 * * 5', '0 6 * * 1', ['2026-01-12T06:00']],
  ['0 6 28 * *', '0 6 1 * *', ['2026-01-01T06:00']],
  ['0 6 1 7 *', '0 6 1 1 *', ['2026-01-01T06:00']],
  ['0 18 * * *', '0 18 * * *', []],
  ['0 18 * * *', '0 14 * * *', []],
  ['0 9 * * *', '0 6 * * *', []],
  ['0 18 * * *', '0 * * * *', []],
  ['0 18 * * *', '0 6 * * 1', []],
])('a change from "%s" to "%s" at 12:30 leaves out %j', (before, after, leftOut) => {
  expect(scheduleChange(of(before), of(after), NOW_MS, '2026-01-13T18:00')).toEqual({ leftOut });
});

test('another time zone can leave out a day', () => {
  expect(scheduleChange(of('0 18 * * *'), of('0 18 * * *', 'Asia/Tokyo'), NOW_MS, undefined).leftOut).toEqual(['2026-01-14T18:00']);
  const [east, west] = [of('0 1 * * *', 'Pacific/Auckland'), of('0 6 * * *', 'America/Los_Angeles')];
  expect(scheduleChange(west, east, NOW_MS, undefined).leftOut).toEqual(['2026-01-14T01:00', '2026-01-15T01:00']);
});

test('a later time runs the day again, if it has run', () => {
  const repeated = (lastRun?: string) => scheduleChange(of('0 6 * * *'), of('0 18 * * *'), NOW_MS, lastRun).repeated;
  expect([repeated('2026-01-14T06:00'), repeated()]).toEqual(['2026-01-14T18:00', undefined]);
});
