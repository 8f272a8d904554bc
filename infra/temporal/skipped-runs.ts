/**
 * Finds the runs that a job's schedule skipped within the last day and that were not backfilled. After a schedule is changed, Temporal no longer
 * knows its earlier times. So the runs skipped until then, or by the change itself, are stored in the memo `leftOut` of the schedule's action. A
 * timetable maps a job's scheduled times to dates; dates in the same period, such as the day of a daily job, count as the same run.
 */
import type { Client } from '@temporalio/client';
import { timetableOf } from '../../services/base/timetable.ts';
import { quantity } from '../../services/base/units.ts';
import type { JsonObject } from '../../services/fuxi/core/schedule/job-dates.ts';
import { type ScheduleChange, scheduleChange } from '../../services/fuxi/core/schedule/schedule-change.ts';
import { startedDates } from './job-runs.ts';
import { type JobSchedule, lastRunMs, timesWithoutRun } from './job-schedules.ts';
import { scheduleFields } from './schedule-fields.ts';

const DAY_MS = 86_400_000;
/** A due run starts within this time, so more recent times do not count as skipped yet. */
const START_MS_MAX = 10_000;
/** Maximum number of skipped runs in the memo, which is copied into each run of the schedule. */
const KEPT_MAX = 24;

export interface SkippedRun {
  date: string;
  /** When the run was skipped. */
  atMs: number;
  /** The run is only buffered, and will start when the previous run has ended. */
  waits?: true;
}

/** Oldest first. */
export async function skippedRuns(client: Client, schedule: JobSchedule): Promise<SkippedRun[]> {
  const { document, described } = schedule;
  const sinceMs = Date.now() - DAY_MS;
  const timetable = timetableOf({
    ...scheduleFields(described.raw.schedule?.spec ?? {}, document.timezone as string | undefined),
    ...document,
  });
  const isQueue = described.policies.overlap === 'BUFFER_ALL' && !isBufferFull(schedule);
  const times = described.state.paused ? [] : await timesWithoutRun(client, schedule, sinceMs, Date.now() - START_MS_MAX);
  const missed = times.map(
    (atMs): SkippedRun => ({ date: timetable.dateAt(atMs), atMs, ...(isQueue && atMs > lastRunMs(schedule) ? { waits: true } : {}) }),
  );
  const kept = ((described.action.memo?.leftOut ?? []) as SkippedRun[]).filter(({ atMs }) => atMs > sinceMs);
  const withoutRun = async (runs: SkippedRun[], withScheduled: boolean): Promise<SkippedRun[]> => {
    if (runs.length === 0) return [];
    const dates = await startedDates(client, document, { sinceMs, withScheduled });
    const periods = new Set(dates.map((date) => timetable.periodOf(date)));
    return runs.filter(({ date }) => !periods.has(timetable.periodOf(date)));
  };
  return [...(await withoutRun(kept, true)), ...(await withoutRun(missed, false))];
}

/** Temporal buffers at most this many runs of a schedule, and drops later ones. */
export const BUFFER_MAX = 1_000;

export const isBufferFull = ({ described }: JobSchedule): boolean => Number(described.raw.info?.bufferSize ?? 0) >= BUFFER_MAX;

/** Computes the effects of updating a schedule to this document. `kept` lists the skipped runs to store in its memo. */
export async function planScheduleChange(
  client: Client,
  before: JobSchedule,
  document: JsonObject,
): Promise<ScheduleChange & { kept: SkippedRun[] }> {
  const nowMs = Date.now();
  const [old, timetable] = [timetableOf(before.document), timetableOf(document)];
  if (!timetable.cron) return { leftOut: [], kept: [] };
  const lastMs = lastRunMs(before);
  const change = scheduleChange(old, timetable, nowMs, lastMs > 0 ? old.dateAt(lastMs) : undefined);
  const started = change.leftOut.length > 0 ? await startedDates(client, document, { sinceMs: nowMs - DAY_MS, withScheduled: true }) : [];
  const periods = new Set(started.map((date) => timetable.periodOf(date)));
  const leftOut = change.leftOut.filter((date) => !periods.has(timetable.periodOf(date)));
  // Moves earlier skipped runs to the new timetable's dates, the only ones that a backfill accepts. Future dates will run anyway.
  const skippedBefore = (await skippedRuns(client, before)).flatMap(({ date, atMs, waits }) => {
    const day = date.slice(0, 10);
    const moved = waits ? undefined : timetable.dates(day, day).find((each) => timetable.periodOf(each) === timetable.periodOf(date));
    return moved !== undefined && moved <= timetable.dateAt(nowMs) ? { date: moved, atMs } : [];
  });
  return { ...change, leftOut, kept: [...skippedBefore, ...leftOut.map((date) => ({ date, atMs: nowMs }))].slice(0, KEPT_MAX) };
}

export const backfillCommand = (name: string, from: string, to: string): string => `job backfill ${name} --from ${from} --to ${to}`;

const makeUpFor = (name: string, dates: readonly string[]): string =>
  `to make up for that: feitian ${backfillCommand(name, dates[0]!, dates.at(-1)!)}`;

export const describeLeftOutRuns = (name: string, dates: readonly string[]): string =>
  `the change leaves out ${quantity(dates.length, 'run')} of ${name}, because the new time ${dates.at(-1)} has passed; ${makeUpFor(name, dates)}`;

export const describeRepeatedRun = (name: string, date: string): string =>
  `${name} has run at its old time already, and the change adds a run at ${date}`;

/** Undefined if the pause has skipped no run. */
export async function describePausedRuns(client: Client, schedule: JobSchedule): Promise<string | undefined> {
  const [{ name }, timetable] = [schedule, timetableOf(schedule.document)];
  const dates = (await timesWithoutRun(client, schedule, lastRunMs(schedule), Date.now())).map((ms) => timetable.dateAt(ms));
  return dates.length > 0 ? `the pause leaves out ${quantity(dates.length, 'run')} of ${name}; ${makeUpFor(name, dates)}` : undefined;
}
