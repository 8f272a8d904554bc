/** Converts a Temporal schedule that another client created to a job's `schedule` and `timezone` fields, if cron can express it. */
import type { Client } from '@temporalio/client';
import { tsToMs } from '@temporalio/common';
import type { temporal } from '@temporalio/proto';
import { utcOffsetOf } from '../../services/base/clock-changes.ts';
import { isTimeZone } from '../../services/base/cron.ts';
import type { ScheduleFields } from '../../services/fuxi/core/schedule/run-identity.ts';

type Spec = temporal.api.schedule.v1.IScheduleSpec;
type Ranges = temporal.api.schedule.v1.IRange[] | null | undefined;

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

/** Reads a schedule from Temporal and converts it. Undefined if there is no such schedule. */
export async function readScheduleFields(
  client: Client,
  scheduleId: string,
  timezone: string | undefined,
): Promise<ScheduleFields | undefined> {
  try {
    return scheduleFields((await client.schedule.getHandle(scheduleId).describe()).raw.schedule?.spec ?? {}, timezone);
  } catch (error) {
    if ((error as Error).name !== 'ScheduleNotFoundError') throw error;
    return undefined;
  }
}

/** @param timezone the job's time zone, if any. The cron expression is returned only if it means the same times in that zone */
export function scheduleFields(spec: Spec, timezone: string | undefined): ScheduleFields {
  const zone = spec.timezoneName ? { timezone: spec.timezoneName } : {};
  const [calendars, intervals] = [spec.structuredCalendar ?? [], spec.interval ?? []];
  if (calendars.length + intervals.length !== 1 || spec.excludeStructuredCalendar?.length) return zone;
  const cron = calendars[0] ? cronOfCalendar(calendars[0]) : cronOfInterval(intervals[0]!);
  // Intervals have no time zone.
  const [scheduleZone, jobZone] = [(calendars[0] && spec.timezoneName) || 'UTC', timezone ?? (spec.timezoneName || 'UTC')];
  const meansTheSame = scheduleZone === jobZone || (cron?.endsWith(' * * * *') && areWholeHoursApart(scheduleZone, jobZone));
  return cron && meansTheSame ? { ...zone, schedule: { cron } } : zone;
}

function areWholeHoursApart(one: string, other: string): boolean {
  const nowMs = Date.now();
  return isTimeZone(one) && isTimeZone(other) && (utcOffsetOf(one)(nowMs) - utcOffsetOf(other)(nowMs)) % HOUR_MS === 0;
}

function valuesOf(ranges: Ranges): number[] {
  const values = new Set<number>();
  for (const { start, end, step } of ranges ?? [])
    for (let value = start ?? 0; value <= Math.max(start ?? 0, end ?? 0); value += step || 1) values.add(value);
  return [...values].sort((a, b) => a - b);
}

const fieldOf = (values: number[], count: number): string => (values.length === count ? '*' : values.join(','));

function cronOfCalendar(calendar: temporal.api.schedule.v1.IStructuredCalendarSpec): string | undefined {
  const { second, minute, hour, dayOfMonth, month, dayOfWeek, year } = calendar;
  const rangesAndSizes: [Ranges, number][] = [
    [minute, 60],
    [hour, 24],
    [dayOfMonth, 31],
    [month, 12],
    [dayOfWeek, 7],
  ];
  const fields = rangesAndSizes.map(([ranges, count]) => fieldOf(valuesOf(ranges), count));
  // Temporal requires both day of month and day of week to match; cron requires only one.
  const hasBothDays = fields[2] !== '*' && fields[4] !== '*';
  return valuesOf(second).length !== 1 || year?.length || hasBothDays || fields.includes('') ? undefined : fields.join(' ');
}

function cronOfInterval({ interval, phase }: temporal.api.schedule.v1.IIntervalSpec): string | undefined {
  const [everyMinutes, firstMinute] = [tsToMs(interval) / MINUTE_MS, Math.floor((phase ? tsToMs(phase) : 0) / MINUTE_MS)];
  const steps = (from: number, step: number, count: number): string =>
    fieldOf(
      Array.from({ length: count / step }, (_, i) => from + i * step),
      count,
    );
  if (!Number.isInteger(everyMinutes)) return undefined;
  if (60 % everyMinutes === 0) return `${steps(firstMinute, everyMinutes, 60)} * * * *`;
  return everyMinutes % 60 === 0 && 24 % (everyMinutes / 60) === 0
    ? `${firstMinute % 60} ${steps(Math.floor(firstMinute / 60), everyMinutes / 60, 24)} * * *`
    : undefined;
}
