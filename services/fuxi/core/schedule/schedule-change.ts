/**
 * Finds the runs that are skipped or repeated when a job's cron schedule is changed. The old schedule applies until the change and the new one
 * afterwards, so the current day, week, month or year can get fewer or more runs than either schedule has.
 */

import type { Cron } from '../../../base/cron.ts';
import { dateOf, localMsOf, type Timetable } from '../../../base/timetable.ts';
import { DAY_MS } from '../../../base/units.ts';

export interface ScheduleChange {
  /** Past dates of the new schedule that the old schedule had not run yet. */
  leftOut: string[];
  /** An upcoming date of the new schedule whose period the old schedule has already run. */
  repeated?: string;
}

/** Compares the schedules `before` and `after` a change at `nowMs`. `lastRun` is the date of the old schedule's last run. */
export function scheduleChange(before: Timetable, after: Timetable, nowMs: number, lastRun: string | undefined): ScheduleChange {
  const [nowBefore, nowAfter] = [before.dateAt(nowMs), after.dateAt(nowMs)];
  const [earlier, later] = [nowBefore, nowAfter].sort();
  const [from, to] = [cycleOf(after.cron!, earlier!)[0], cycleOf(after.cron!, later!)[1]];
  const [oldDates, newDates] = [before.dates(from, to), after.dates(from, to)];
  const past = newDates.filter((date) => date <= nowAfter);
  const runs = oldDates.filter((date) => date <= nowBefore).length + newDates.length - past.length;
  const lacking = Math.min(oldDates.length, newDates.length) - runs;
  const repeats = runs > Math.max(oldDates.length, newDates.length) && lastRun !== undefined && lastRun >= from;
  return { leftOut: lacking > 0 ? past.slice(-lacking) : [], ...(repeats ? { repeated: newDates[past.length]! } : {}) };
}

/** The first and last day of the schedule's cycle (day, week, month or year) that contains `date`. Weeks begin on Monday. */
function cycleOf({ days, months, weekdays }: Cron, date: string): [first: string, last: string] {
  const dayMs = localMsOf(date.slice(0, 10));
  const day = new Date(dayMs);
  const [year, month] = [day.getUTCFullYear(), day.getUTCMonth()];
  const mondayMs = dayMs - ((day.getUTCDay() + 6) % 7) * DAY_MS;
  const span = (firstMs: number, lastMs: number): [string, string] => [dateOf(firstMs).slice(0, 10), dateOf(lastMs).slice(0, 10)];
  if (days.length < 31 && months.length < 12) return span(Date.UTC(year, 0), Date.UTC(year, 12, 0));
  if (days.length < 31) return span(Date.UTC(year, month), Date.UTC(year, month + 1, 0));
  return weekdays.length < 7 ? span(mondayMs, mondayMs + 6 * DAY_MS) : span(dayMs, dayMs);
}
