/**
 * The date of a job: the local time for which it runs, such as `2026-03-29T02:15`. It comes from the schedule and not from the clock, and is written into the document
 * when the job starts. So a retry has the same date.
 */
import { offsetOf } from '../../base/clock-changes.ts';
import { dateOf, localMsOf, timetableOf } from '../../base/timetable.ts';
import { parseMs } from '../../base/units.ts';

export { dateOf, localMsOf };

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

/** Only a document with one of these has a date and placeholders. In any other, `{date}` is plain text. */
const FIELDS = ['after', 'date', 'due', 'parameters', 'schedule', 'timezone'];

export type Fields = Readonly<Record<string, unknown>>;

export const isDated = (document: unknown): document is Fields =>
  typeof document === 'object' && document !== null && FIELDS.some((field) => Object.hasOwn(document, field));

/** The local time at an instant. @param timezone as a document has it; UTC if it is no time zone */
export const localTime = (timezone: unknown, atMs: number): string => timetableOf({ timezone }).dateAt(atMs);

/** Gives a document that needs a date the one of this moment, unless it has one. */
export function withDate(document: unknown, atMs: number): unknown {
  if (!isDated(document) || document.date !== undefined) return document;
  return { ...document, date: timetableOf(document).dateAt(atMs) };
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

/** Whether a part of a document has `{date}` or `{hour}`, in any form. */
export const mentionsDate = (document: unknown): boolean => /(?<![${])\{(date|hour)[-+:}]/.test(JSON.stringify(document));

/** Whether the work of a job depends on the hour of its date, as far as its document shows. */
export const mentionsHour = (document: unknown): boolean =>
  /(?<![${])\{(hour[-+:}]|date[-+]\d+h|date[^{}]*HH)|FEITIAN_HOUR/.test(JSON.stringify(document));
