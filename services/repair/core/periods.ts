/** Divides the time of a job into *periods*, such as days, and tells from its runs how each has gone. */

import { append } from '../../base/append.ts';
import { type Timetable, timetableOf } from '../../base/timetable.ts';
import { describeParameters } from '../../fuxi/core/document/run-fields.ts';
import { makesUpFor } from '../../shennong/core/made-up.ts';
import { areSameParameters } from '../../shennong/core/schedule-parameters.ts';
import type { LedgerRun } from '../../shennong/jobs-contract.ts';

export const PERIOD_STATES = ['done', 'failed', 'running', 'missing', 'stale', 'unknown'] as const;
export type PeriodState = (typeof PERIOD_STATES)[number];

export interface Period {
  /** A prefix of `date`, such as `2026-01-31`. */
  period: string;
  /** The date that a new run gets. */
  date: string;
  state: PeriodState;
  reasons: string[];
  /** The run that determines `state`. */
  run?: LedgerRun;
  /** Some run has succeeded, although a later one decides the state. */
  hasSucceeded?: true;
  /** It is done because `run`, which is for a later period, has brought its data. */
  isMadeUp?: true;
  /** It is stale only because one of its inputs is. */
  isInherited?: true;
  /** The tasks of its document whose outputs are stale for a reason of their own. */
  staleTasks?: string[];
}

/** Whether the period has published, or is about to. */
export const hasData = ({ state, hasSucceeded }: Period): boolean => hasSucceeded ?? (state !== 'failed' && state !== 'missing');

/** An inclusive range. Each bound is a day, or a day with a time. */
export interface DateRange {
  from: string;
  to: string;
}

export const isInRange = (date: string, { from, to }: DateRange): boolean => date >= from && date.slice(0, to.length) <= to;

/** More than a year of an hourly job. */
export const PERIODS_MAX = 10_000;

/** Defaults to daily periods for a job without a cron expression. */
export const dailyUnlessTimed = (timetable: Timetable): Timetable =>
  timetable.cron ? timetable : timetableOf({ timezone: timetable.timezone, schedule: { cron: '@daily' } });

/** @param expected the dates that should have a run @param runs those of one quota group */
export function periodsOf(
  {
    timetable,
    runs,
    parameters,
    cumulative,
  }: { timetable: Timetable; runs: readonly LedgerRun[]; parameters: Record<string, string>; cumulative?: LedgerRun | undefined },
  expected: readonly string[],
  range: DateRange,
): Period[] {
  const dates = new Map(expected.map((date) => [timetable.periodOf(date), date]));
  const runsByPeriod = new Map<string, LedgerRun[]>();
  for (const run of runs.toSorted((a, b) => b.atMs - a.atMs)) {
    const period = timetable.periodOf(run.date);
    if (!dates.has(period) && isInRange(run.date, range)) dates.set(period, run.date);
    append(runsByPeriod, period, run);
  }
  return [...dates.keys()]
    .sort()
    .map((period) => ({ period, date: dates.get(period)!, ...stateOf(runsByPeriod.get(period) ?? [], parameters) }))
    .map((period) => (cumulative ? withMakeUp(period, cumulative) : period));
}

function withMakeUp(given: Period, cumulative: LedgerRun): Period {
  const { period, date, state, run } = given;
  if (state === 'done' || state === 'running' || !makesUpFor(cumulative, period, run)) return given;
  return { period, date, state: 'done', reasons: [`${cumulative.workflowId} has made up for it`], run: cumulative, isMadeUp: true };
}

/** @param all the runs of one period, the newest first */
function stateOf(all: readonly LedgerRun[], parameters: Record<string, string>): Omit<Period, 'period' | 'date'> {
  const runs = all.filter((run) => areSameParameters(run.parameters, parameters));
  const ended = runs.filter(({ outcome }) => outcome !== 'running' && outcome !== 'queued');
  // A backfill lists its runs until it ends, and Temporal's list of running jobs lags.
  const open = runs.filter(({ workflowId, atMs }) => !ended.some((run) => run.workflowId === workflowId && run.atMs >= atMs));
  const running = open.find(({ outcome }) => outcome === 'running') ?? open[0];
  const earlier = ended.some(({ outcome }) => outcome === 'done') && { hasSucceeded: true as const };
  if (running)
    return { ...earlier, state: 'running', reasons: running.outcome === 'queued' ? ['it waits for its turn'] : [], run: running };
  const [run] = ended;
  if (run?.outcome === 'done') return { state: 'done', reasons: [], run };
  if (run) return { ...earlier, state: 'failed', reasons: run.outcome === 'cancelled' ? [run.reason || 'it was cancelled'] : [], run };
  const other = all.find(({ outcome }) => outcome === 'done');
  return other ? { state: 'stale', reasons: [ranWith(other.parameters)], run: other } : { state: 'missing', reasons: [] };
}

export const ranWith = (parameters: object): string => `it ran with ${describeParameters(parameters) || 'no parameters'}`;
