/**
 * The date of a job: the local time for which it runs, such as `2026-03-29T02:15`. It comes from the schedule and not from the clock, and is written into the document
 * when the job starts. So a retry has the same date, and nothing later needs the time zone.
 */
import { type ClockChange, clockChanges, offsetOf } from '../../base/clock-changes.ts';
import { type Cron, isTimeZone, runsOn } from '../../base/cron.ts';
import { parseMs } from '../../base/units.ts';

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

/** Only a document with one of these has a date and placeholders. In any other, `{date}` is plain text. */
const FIELDS = ['after', 'date', 'due', 'parameters', 'schedule', 'timezone'];

export type Fields = Readonly<Record<string, unknown>>;

export const isDated = (document: unknown): document is Fields =>
  typeof document === 'object' && document !== null && FIELDS.some((field) => Object.hasOwn(document, field));

/** A local time as if it were in UTC. @returns NaN unless it is a day, or a day with hour and minute */
export function localMsOf(date: string): number {
  const whole = date.includes('T') ? date : `${date}T00:00`;
  const ms = /^\d{4}-\d\d-\d\dT\d\d:\d\d$/.test(whole) ? Date.parse(`${whole}Z`) : Number.NaN;
  // JavaScript makes 2 March of 30 February.
  return !Number.isNaN(ms) && dateOf(ms) === whole ? ms : Number.NaN;
}

export const dateOf = (localMs: number): string => new Date(localMs).toISOString().slice(0, 16);

/** The date of a moment. @param timezone as a document has it; UTC if it is no time zone */
export function localTime(timezone: unknown, atMs: number): string {
  const zone = typeof timezone === 'string' && isTimeZone(timezone) ? timezone : 'UTC';
  return dateOf(atMs + offsetOf(zone)(atMs));
}

/** Gives a document that needs a date the one of this moment, unless it has one. */
export function withDate(document: unknown, atMs: number): unknown {
  if (!isDated(document) || document.date !== undefined) return document;
  return { ...document, date: localTime(document.timezone, atMs) };
}

/** When a job must be done. @param due a time such as `3h`, or the next `06:00` @param fromMs when it was to start */
export function dueMsOf(due: string, timezone: string, fromMs: number): number {
  const waitMs = parseMs(due);
  if (waitMs !== undefined) return fromMs + waitMs;
  const offsetAt = offsetOf(timezone);
  const fromLocalMs = fromMs + offsetAt(fromMs);
  const todayMs = localMsOf(`${dateOf(fromLocalMs).slice(0, 10)}T${due}`);
  const localMs = todayMs > fromLocalMs ? todayMs : todayMs + DAY_MS;
  // The clocks can change in between.
  return localMs - offsetAt(localMs - offsetAt(fromMs - (fromMs % MINUTE_MS)));
}

/** The dates of a schedule from one day or time to another, both included, but no more than `max` + 1. Where clocks change, they are those of cron-calendars.ts. */
export function datesOf(cron: Cron, from: string, to: string, max: number): string[] {
  const dates = new Set<string>();
  const changes = new Map<number, ClockChange[]>();
  for (let dayMs = localMsOf(from.slice(0, 10)); dayMs <= localMsOf(to) && dates.size <= max; dayMs += DAY_MS) {
    if (!runsOn(cron, dayMs)) continue;
    const year = new Date(dayMs).getUTCFullYear();
    if (!changes.has(year)) changes.set(year, clockChanges(cron.timeZone, { year, years: 1 }));
    for (const ms of cron.hours.flatMap((hour) => cron.minutes.map((minute) => dayMs + (60 * hour + minute) * MINUTE_MS))) {
      const change = changes.get(year)!.find(({ fromMs, untilMs }) => fromMs <= ms && ms < untilMs);
      const isHourly = cron.hours.length === 24;
      if (isHourly && change?.kind === 'missing') continue;
      const date = dateOf(change && !isHourly ? change.untilMs : ms);
      if (date >= from && date.slice(0, to.length) <= to) dates.add(date);
    }
  }
  return [...dates].slice(0, max + 1);
}
