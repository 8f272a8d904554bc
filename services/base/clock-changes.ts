/** Finds the clock changes of a time zone, such as daylight saving time transitions. Local times are encoded as if they were UTC timestamps. */
import { DAY_MS, MINUTE_MS } from './units.ts';

/** A range of local times that is skipped because the clocks go forward, or repeated because they go back. */
export interface ClockChange {
  readonly kind: 'missing' | 'repeated';
  readonly fromMs: number;
  /** End of the range, exclusive. */
  readonly untilMs: number;
  /** UTC offset after the change. */
  readonly offsetMs: number;
}

/** No time zone changes its clocks twice within a week. */
const STEP_MS = 7 * DAY_MS;

export function clockChanges(timeZone: string, { year, years }: { year: number; years: number }): ClockChange[] {
  const offsetAt = utcOffsetOf(timeZone);
  const changes: ClockChange[] = [];
  const endMs = Date.UTC(year + years, 0);
  let before = offsetAt(Date.UTC(year, 0));
  for (let ms = Date.UTC(year, 0); ms < endMs; ms += STEP_MS) {
    const nextMs = Math.min(ms + STEP_MS, endMs);
    const after = offsetAt(nextMs);
    if (after === before) continue;
    let [low, high] = [ms, nextMs];
    while (high - low > MINUTE_MS) {
      const middle = low + Math.floor((high - low) / 2 / MINUTE_MS) * MINUTE_MS;
      if (offsetAt(middle) === before) low = middle;
      else high = middle;
    }
    const [fromMs, untilMs] = [high + Math.min(before, after), high + Math.max(before, after)];
    changes.push({ kind: after > before ? 'missing' : 'repeated', fromMs, untilMs, offsetMs: after });
    before = after;
  }
  return changes;
}

/** Cached, because a format is slow to create, and a repair parses a job once for each period. Names of time zones ignore case. */
const formats = new Map<string, Intl.DateTimeFormat>();

/** Returns a function that gives the time zone's UTC offset at a timestamp, in ms. Throws if there is no such time zone. */
export function utcOffsetOf(timeZone: string): (ms: number) => number {
  const fields = { year: 'numeric', month: 'numeric', day: 'numeric', hour: 'numeric', minute: 'numeric' } as const;
  const key = timeZone.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
  const format = formats.get(key) ?? new Intl.DateTimeFormat('en', { timeZone, hourCycle: 'h23', ...fields });
  formats.set(key, format);
  return (ms) => {
    const parts = Object.fromEntries(format.formatToParts(ms).map(({ type, value }) => [type, Number(value)]));
    return Date.UTC(parts.year!, parts.month! - 1, parts.day, parts.hour, parts.minute) - ms;
  };
}
