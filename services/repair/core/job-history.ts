/** What is known of a job: its schedule and its runs. */

import { parseCron } from '../../base/cron.ts';
import { addDays, Timetable, timetableOf } from '../../base/timetable.ts';
import { formatCount } from '../../base/units.ts';
import { type JsonObject, mentionsDate } from '../../fuxi/core/schedule/job-dates.ts';
import { identityOf } from '../../fuxi/core/schedule/run-identity.ts';
import { latestCumulative } from '../../shennong/core/made-up.ts';
import { areSameParameters } from '../../shennong/core/schedule-parameters.ts';
import type { LedgerRun, ScheduledParameters } from '../../shennong/jobs-contract.ts';
import { RepairError } from '../contract.ts';
import { type DateRange, dailyUnlessTimed, PERIODS_MAX, type Period, periodsOf } from './periods.ts';

export interface JobHistory {
  name: string;
  quotaGroup: string;
  parameters: Record<string, string>;
  /** The present document. Only a job with a schedule has one. */
  document?: JsonObject;
  /** When the schedule was made, as a date. */
  scheduledSince?: string;
  timetable: Timetable;
  /** Whether a period without a run is missing. */
  isPeriodic: boolean;
  now: string;
  runs: LedgerRun[];
  /** The run that makes up for the periods before it. */
  cumulative?: LedgerRun | undefined;
  /** The parameters of the schedule over time. Empty unless `parameters` are its present ones. */
  timeline: ScheduledParameters[];
}

/** The schedule of a job name, as Temporal has it. */
export interface StoredSchedule {
  name: string;
  document: JsonObject;
  memo: Record<string, unknown>;
  createdAtMs: number;
  timeline: ScheduledParameters[];
}

export interface JobChoice {
  group?: string | undefined;
  set?: Record<string, string> | undefined;
  /** Takes the place of the schedule's document, so the job needs no schedule. */
  document?: JsonObject;
  /** Only the runs of these days are read. */
  days?: readonly string[] | undefined;
}

/** The quota group and the parameters default to those of the schedule, or else of the latest run. */
export function historyOf(
  name: string,
  { group, set, document }: JobChoice,
  { stored, runs: all, nowMs }: { stored: StoredSchedule | undefined; runs: readonly LedgerRun[]; nowMs: number },
): JobHistory {
  const start = { plannedMs: nowMs, hasParent: false };
  const found = document ? { document } : stored;
  const scheduled = found && identityOf(found.document, start);
  const defaults = [...(scheduled ? [scheduled] : []), ...all.toSorted((a, b) => b.atMs - a.atMs)].find(
    ({ quotaGroup }) => group === undefined || quotaGroup === group,
  );
  if (!defaults)
    throw new RepairError(
      'UnknownJob',
      `${name} has no schedule and has never run${group ? ` in the group ${group}` : ''}; see: feitian job list`,
    );
  const schedule = defaults === scheduled ? found : undefined;
  const cron = defaults.schedule === undefined ? undefined : parseCron(defaults.schedule);
  const timetable = dailyUnlessTimed(cron ? new Timetable(cron.timeZone, cron) : timetableOf(schedule?.document ?? {}));
  const parameters = { ...defaults.parameters, ...set };
  const runs = all.filter(({ quotaGroup }) => quotaGroup === defaults.quotaGroup);
  const applied = stored && identityOf(stored.document, start);
  const isApplied = applied?.quotaGroup === defaults.quotaGroup && areSameParameters(applied.parameters, parameters);
  return {
    name,
    quotaGroup: defaults.quotaGroup,
    parameters,
    ...(schedule && {
      document: { ...schedule.document, ...(set && { parameters }) },
      scheduledSince: timetable.dateAt(stored?.createdAtMs ?? nowMs),
    }),
    timetable,
    isPeriodic: cron !== undefined || (schedule ? mentionsDate(schedule.document) : defaults.isDated),
    now: timetable.dateAt(nowMs),
    runs,
    cumulative: latestCumulative(runs.filter((run) => areSameParameters(run.parameters, parameters))),
    timeline: isApplied ? stored!.timeline : [],
  };
}

/** From the job's first run or its schedule until today; without a schedule, until its last run. */
export function lifetimeOf({ runs, scheduledSince, now }: JobHistory): DateRange {
  const dates = [...runs.map(({ date }) => date), ...(scheduledSince ? [scheduledSince, now] : [])].sort();
  return { from: dates[0]!, to: dates.at(-1)!.slice(0, 10) };
}

/** A range defaults to the job's lifetime. */
export function rangeOf(history: JobHistory, given: { from?: string | undefined; to?: string | undefined }): DateRange {
  const { now, timetable } = history;
  const lifetime = lifetimeOf(history);
  const to = given.to ?? (given.from && now > lifetime.to ? now.slice(0, 10) : lifetime.to);
  const { hours, minutes } = timetable.cron!;
  // A repair also reads the day before the range.
  const earliest = addDays(to, 2 - Math.floor(PERIODS_MAX / (hours.length * minutes.length)));
  if (given.from !== undefined && given.from.slice(0, to.length) > to)
    throw new RepairError('InvalidRequest', `the first day (--from) is after ${given.to ? 'the last (--to)' : 'today'}`);
  return { from: given.from ?? (lifetime.from > earliest ? lifetime.from : earliest), to };
}

/** Lists the periods in a range, with the states of their runs. `checkPeriod` then finds those with stale outputs. */
export function periodsIn(history: JobHistory, range: DateRange, periodsMax: number = PERIODS_MAX): Period[] {
  const { name, timetable, isPeriodic, now } = history;
  const dates = isPeriodic ? timetable.dates(range.from, range.to < now ? range.to : now, periodsMax) : [];
  if (dates.length > periodsMax)
    throw new RepairError(
      'InvalidRequest',
      `${name} has more than ${formatCount(periodsMax)} periods since ${range.from}; give a later --from`,
    );
  return periodsOf(
    history,
    dates.filter((date) => date <= now),
    range,
  );
}
