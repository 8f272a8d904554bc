/**
 * Computes the runs of a cron schedule around a clock change (daylight saving time), when each run processes one period of data. Every existing local
 * time gets exactly one run, even if it occurs twice. Skipped local times share one catch-up run, unless the schedule is hourly around the change,
 * because an hour that does not exist has no data. A `ClockChange` is the range of local times that is skipped (`missing`) or `repeated`. Local times
 * are encoded as if they were UTC timestamps.
 */

import type { ClockChange } from './clock-changes.ts';
import { type Cron, runsOn } from './cron.ts';
import { HOUR_MS, MINUTE_MS } from './units.ts';

/** Delay that distinguishes an extra run from the regular run at the same minute. */
const EXTRA_RUN_DELAY_MS = 1_000;

export interface ChangeRun {
  readonly localMs: number;
  /** Start of the run, in UTC. */
  readonly startMs: number;
}

export function runsAt(cron: Cron, localMs: number): boolean {
  const time = new Date(localMs);
  return cron.hours.includes(time.getUTCHours()) && cron.minutes.includes(time.getUTCMinutes()) && runsOn(cron, localMs);
}

export function timesWithin(cron: Cron, { fromMs, untilMs }: ClockChange): number[] {
  const times: number[] = [];
  for (let ms = fromMs; ms < untilMs; ms += MINUTE_MS) if (runsAt(cron, ms)) times.push(ms);
  return times;
}

/** End of the skipped or repeated times, in UTC. */
export const endOfChange = ({ untilMs, offsetMs }: ClockChange): number => untilMs - offsetMs;

/** False for a few time zones: clocks change by half an hour on Lord Howe Island, and at 02:45 on the Chatham Islands. */
export const isWholeHours = ({ fromMs, untilMs }: ClockChange): boolean => fromMs % HOUR_MS === 0 && untilMs % HOUR_MS === 0;

const isOneWholeHour = (change: ClockChange): boolean => isWholeHours(change) && change.untilMs - change.fromMs === HOUR_MS;

/** Whether the schedule runs in the hours of the change, the hour before them and the hour after them. */
export function isHourlyAround({ hours }: Cron, { fromMs, untilMs }: ClockChange): boolean {
  for (let ms = fromMs - HOUR_MS; ms <= untilMs; ms += HOUR_MS) if (!hours.includes(new Date(ms).getUTCHours())) return false;
  return true;
}

/** Start of the catch-up run for a clock change, in UTC. */
const catchUpStartMs = (cron: Cron, change: ClockChange): number =>
  endOfChange(change) + (runsAt(cron, change.untilMs) ? EXTRA_RUN_DELAY_MS : 0);

/** If `startMs` is the start of a catch-up run, returns the scheduled local time that the run stands for. */
export function delayedTime(cron: Cron, change: ClockChange, startMs: number): number | undefined {
  const isOwnRun = change.kind === 'repeated' && runsAt(cron, change.untilMs);
  return startMs === catchUpStartMs(cron, change) && !isOwnRun ? timesWithin(cron, change)[0] : undefined;
}

/** The local times that Temporal's calendars get wrong: the change itself, and the hours around a repeated range that is not one whole hour. */
export function unreliableTimes(change: ClockChange): ClockChange {
  if (change.kind === 'missing' || isOneWholeHour(change)) return change;
  const [fromMs, untilMs] = [(Math.ceil(change.fromMs / HOUR_MS) - 1) * HOUR_MS, (Math.ceil(change.untilMs / HOUR_MS) + 1) * HOUR_MS];
  return { ...change, fromMs, untilMs };
}

/** The runs to start explicitly for the scheduled times that a clock change skips, or that Temporal gets wrong (`unreliableTimes`). */
export function runsOfChange(cron: Cron, change: ClockChange): ChangeRun[] {
  const times = timesWithin(cron, unreliableTimes(change));
  if (times.length === 0) return [];
  const catchUp = [{ localMs: times[0]!, startMs: catchUpStartMs(cron, change) }];
  if (change.kind === 'missing') return isWholeHours(change) && isHourlyAround(cron, change) ? [] : catchUp;
  if (isOneWholeHour(change) && times.length === 1 && !runsAt(cron, change.untilMs) && !isHourlyAround(cron, change)) return catchUp;
  const offsetAt = (localMs: number): number => change.offsetMs + (localMs < change.untilMs ? change.untilMs - change.fromMs : 0);
  return times.map((localMs) => ({ localMs, startMs: localMs - offsetAt(localMs) + EXTRA_RUN_DELAY_MS }));
}
