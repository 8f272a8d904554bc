/**
 * What a change of its times does to the runs of a schedule. The old times count up to now, and the new ones from now on. So the present day, week, month or year
 * can get fewer runs than either schedule has in it, or more.
 */
import type { Cron } from '../../base/cron.ts';
import { dateOf, localMsOf, type Timetable } from '../../base/timetable.ts';

const DAY_MS = 86_400_000;

export interface ScheduleChange {
  /** Dates of the new schedule that have passed, and for which the old one had not run yet. */
  leftOut: string[];
  /** A date of the new schedule for which the old one has run already. */
  repeated?: string;
}

/** @param lastRun the date of the old schedule's last run */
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

/** The first and the last day of the span around a date after which the times of a schedule repeat. Weeks begin on Monday. */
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
