/** A scheduled job is *late* if its latest period has failed, has no run, or is past its `due` time. */
import { ignoreCodes } from '../../../services/base/errors.ts';
import { memoize } from '../../../services/base/memoize.ts';
import { addDays } from '../../../services/base/timetable.ts';
import { dueMsOf } from '../../../services/fuxi/core/schedule/job-dates.ts';
import { DEFAULT_GROUP } from '../../../services/fuxi/groups-contract.ts';
import { periodsIn } from '../../../services/repair/core/job-history.ts';
import type { LedgerRun } from '../../../services/shennong/jobs-contract.ts';
import { findVisibleSchedule } from '../../temporal/visible-schedule.ts';
import { type History, historyOf } from '../calendar/read-days.ts';
import type { Viewer } from '../contract.ts';

export interface JobName {
  job: string;
  quotaGroup: string;
}

export interface ScheduledJob extends JobName {
  /** The jobs that it waits for. */
  after: JobName[];
  late?: { day: string; why: string; run: LedgerRun | undefined; isRunning: boolean } | undefined;
}

/** Undefined for a job without a schedule, and for one that the viewer may not see. */
export type ReadSchedule = (name: JobName) => Promise<ScheduledJob | undefined>;

/** The range grows until it has a period, since one of a year is too long for a job that runs each minute. */
const DAYS_BACK = [1, 8, 32, 367];

export function scheduleReader(viewer: Viewer): ReadSchedule {
  const read = memoize(async ([job, quotaGroup]: [string, string]): Promise<ScheduledJob | undefined> => {
    const { document, described } = (await findVisibleSchedule(viewer.client, job)) ?? {};
    if (!document || (document.quotaGroup ?? DEFAULT_GROUP) !== quotaGroup) return undefined;
    const history = await historyOf(viewer, { job, group: quotaGroup }).catch(ignoreCodes('PermissionDenied'));
    const after = ((document.after as { jobs?: string[] } | undefined)?.jobs ?? []).map((name) => {
      const parts = name.replace(/@.*/s, '').split('/');
      return { job: parts.pop()!, quotaGroup: parts.join('/') || quotaGroup };
    });
    return { job, quotaGroup, after, late: history && latenessOf(history, described!.state.paused) };
  });
  return ({ job, quotaGroup }) => read([job, quotaGroup]);
}

function latenessOf(history: History, isPaused: boolean): ScheduledJob['late'] {
  const { now, lifetime, document, timetable } = history;
  for (const days of DAYS_BACK) {
    const from = [addDays(now, -days), lifetime.from].sort().at(-1)!;
    const latest = periodsIn(history, { from, to: now }, Number.POSITIVE_INFINITY).at(-1);
    if (!latest) continue;
    const { state, date, run } = latest;
    const period = latest.period.replace('T', ' ');
    const due = typeof document!.due === 'string' && run && dueMsOf(document!.due, timetable.timezone, run.startedAtMs ?? run.atMs);
    const why =
      state === 'failed'
        ? `its run for ${period} ${run?.outcome === 'cancelled' ? 'was cancelled or undone' : 'has failed'}`
        : // A run of this minute may not be listed yet.
          state === 'missing' && date < now
          ? `it has no run for ${period}${isPaused ? ', and its schedule is paused' : ''}`
          : state === 'running' && due && due < Date.now() && `its run for ${period} has not ended by its due time`;
    return why ? { day: date.slice(0, 10), why, run, isRunning: state === 'running' } : undefined;
  }
  return undefined;
}
