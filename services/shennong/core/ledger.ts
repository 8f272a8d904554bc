/**
 * Evaluates a dependency (`after`) on a recurring job: has it succeeded for a *span*, which is a month, day, hour or minute? The input is the job's
 * *ledger*, the list of its runs. A *period* is the time that one scheduled run covers, such as a day.
 *
 * 1. Each period of the job's schedule within the span needs a run.
 * 2. Among the runs of a period, the one that ended last counts, however it was started.
 * 3. While a run is running or queued in a backfill, its output is about to change, so nothing counts.
 * 4. This must hold for each set of parameters that the job has run with in the span, and for those of its schedule.
 *    Parameters that the schedule has replaced since are not needed.
 * 5. A period needs no successful run if a later one has made up for it (made-up.ts).
 */
import { parseCron } from '../../base/cron.ts';
import { dateOf, localMsOf, Timetable, timetableOf } from '../../base/timetable.ts';
import { DAY_MS } from '../../base/units.ts';
import type { LedgerRun, LedgerSchedule, ScheduledParameters } from '../jobs-contract.ts';
import { latestCumulative, makesUpFor } from './made-up.ts';
import { areSameParameters, originOf } from './schedule-parameters.ts';

type Parameters = Readonly<Record<string, string>>;

export interface SpanQuery {
  /** A date prefix, such as `2026-03` or `2026-03-14`. */
  span: string;
  /** Runs with other values for these parameters do not count. */
  parameters: Parameters;
  /** The job's current schedule, for runs that have recorded none. */
  schedule?: string | undefined;
  /** The parameters of that schedule. Runs with them are required even if only other values have run. */
  scheduled?: Parameters | undefined;
  timeline?: readonly ScheduledParameters[] | undefined;
  /** Runs of any date, among them the latest cumulative ones. */
  latest?: readonly LedgerRun[];
}

/** Either a successful run, or why the span has not succeeded; `why` is absent if no run counts. */
export type SpanVerdict = { run: Pick<LedgerRun, 'workflowId' | 'runId'> } | { why?: string };

const MONTH = 'yyyy-MM'.length;
const DAY = 'yyyy-MM-dd'.length;
const EVERY_DAY = new Timetable('UTC', parseCron('@daily'));

const hasEnded = ({ outcome }: LedgerRun): boolean => outcome !== 'running' && outcome !== 'queued';
const parametersAgree = (a: Parameters, b: Parameters): boolean =>
  Object.keys(a).every((name) => !Object.hasOwn(b, name) || a[name] === b[name]);

/** @param all the runs of one job in one quota group whose date falls on a day of the span */
export function evaluateSpan(
  all: readonly LedgerRun[],
  { span, parameters, schedule, scheduled, timeline = [], latest = [] }: SpanQuery,
): SpanVerdict {
  const runs = all.filter((run) => parametersAgree(run.parameters, parameters)).sort((a, b) => b.atMs - a.atMs);
  const ended = runs.filter(hasEnded);
  const periods = periodsOf(span, ended, ended.find((run) => run.schedule)?.schedule ?? schedule);
  const isInSpan = (run: LedgerRun): boolean => periods.wanted.has(periods.of(run.date));
  const isSuperseded = ({ outcome, workflowId, atMs }: LedgerRun): boolean =>
    outcome === 'queued' && ended.some((run) => run.workflowId === workflowId && run.atMs >= atMs);
  const unfinished = runs.find((run) => !hasEnded(run) && (isInSpan(run) || run.date.startsWith(span)) && !isSuperseded(run));
  if (unfinished) return { why: `${unfinished.workflowId} has not ended` };

  const counted = ended.filter(isInSpan);
  const others = latest.filter((run) => parametersAgree(run.parameters, parameters));
  const ofSchedule = scheduled && parametersAgree(scheduled, parameters) ? [scheduled] : [];
  const isCorrected = (run: LedgerRun): boolean =>
    ofSchedule.length > 0 && originOf(timeline, run.parameters, run.startedAtMs ?? run.atMs) === 'superseded';
  const needed = [...counted.filter((run) => !isCorrected(run)).map((run) => run.parameters), ...ofSchedule];
  const sets = new Map(
    (needed.length > 0 ? needed : [parameters]).map((values) => [JSON.stringify(Object.entries(values).sort()), values]),
  );
  let last: LedgerRun | undefined;
  for (const values of sets.values()) {
    const byPeriod = new Map<string, LedgerRun[]>([...periods.wanted].map((period) => [period, []]));
    for (const run of counted) if (parametersAgree(run.parameters, values)) byPeriod.get(periods.of(run.date))!.push(run);
    const cumulative = latestCumulative(others.filter((run) => parametersAgree(run.parameters, values)));
    const deciding = [...byPeriod].map(([period, ofPeriod]) => {
      const own = periods.isScheduled ? ofPeriod[0] : latestOf(ofPeriod);
      return { period, run: own?.outcome !== 'done' && cumulative && makesUpFor(cumulative, period, own) ? cumulative : own };
    });
    const missing = deciding.filter(({ run }) => !run).map(({ period }) => period);
    if (missing.length > 0) return counted.length > 0 ? { why: describeMissing(missing, byPeriod.size, values) } : {};
    const failed = deciding.find(({ run }) => run!.outcome !== 'done')?.run;
    if (failed) return { why: `${failed.workflowId} ${failed.outcome === 'failed' ? 'has failed' : 'was cancelled'}` };
    last = deciding.at(-1)!.run;
  }
  return { run: { workflowId: last!.workflowId, runId: last!.runId } };
}

/** The search widens, since a frequent schedule has many dates. The last value reaches 29 February. */
const DAYS_BACK = [1, 7, 62, 8 * 366];

/** Nothing has to run in a span without a scheduled time, so the last period before it stands for it. Undefined for any other span. */
export function fallbackPeriod(span: string, schedule: string | undefined): string | undefined {
  if (schedule === undefined) return undefined;
  const cron = parseCron(schedule);
  const timetable = new Timetable(cron.timeZone, cron);
  const day = `${span}-01`.slice(0, DAY);
  if (Number.isNaN(localMsOf(day)) || datesIn(span, timetable).length > 0) return undefined;
  for (const days of DAYS_BACK) {
    const date = timetable.dates(dateOf(localMsOf(day) - days * DAY_MS), day).findLast((each) => each < span);
    if (date) return timetable.periodOf(date);
  }
  return undefined;
}

/** The run that counts for a job with `onChange`, unless its input has changed since. @param all those of the span, the open ones, and the last one */
export function idleRun(
  all: readonly LedgerRun[],
  query: SpanQuery,
  { parameters, watching }: LedgerSchedule,
  nowMs: number,
): LedgerRun | undefined {
  if (!watching || !parametersAgree(parameters, query.parameters)) return undefined;
  const { span } = query;
  const now = timetableOf(watching).dateAt(nowMs).slice(0, span.length);
  const runs = all.filter((run) => areSameParameters(run.parameters, parameters)).sort((a, b) => a.atMs - b.atMs);
  const lastOfEachDay = new Map(runs.filter(({ date }) => date.startsWith(span)).map((run) => [run.date.slice(0, DAY), run]));
  const hasSucceeded = [...lastOfEachDay.values(), runs.at(-1)].every((run) => run?.outcome === 'done');
  const isDue = span.length === MONTH ? span < now : span <= now;
  return isDue && hasSucceeded && runs.every(hasEnded) ? runs.at(-1) : undefined;
}

interface Periods {
  wanted: ReadonlySet<string>;
  of(date: string): string;
  isScheduled: boolean;
}

/**
 * Divides a span into periods. A span without a scheduled time is one period, but an unscheduled job that has run for several days of a month is
 * treated as daily.
 */
function periodsOf(span: string, ended: readonly LedgerRun[], schedule: string | undefined): Periods {
  if (schedule !== undefined) {
    const cron = parseCron(schedule);
    const timetable = new Timetable(cron.timeZone, cron);
    const periodOf = (date: string): string => timetable.periodOf(date);
    const wanted = new Set(datesIn(span, timetable).map(periodOf));
    if (wanted.size > 0) return { wanted, of: periodOf, isScheduled: true };
  }
  const days = new Set(ended.filter(({ isDated }) => isDated).map(({ date }) => date.slice(0, DAY)));
  const isDaily = schedule === undefined && span.length === MONTH && days.size > 1;
  const periodOf = (date: string): string => date.slice(0, isDaily ? DAY : span.length);
  return { wanted: new Set(isDaily ? datesIn(span, EVERY_DAY).map(periodOf) : [span]), of: periodOf, isScheduled: false };
}

function datesIn(span: string, timetable: Timetable): string[] {
  const [year, month] = span.split('-').map(Number);
  const [first, last] = span.length === MONTH ? [`${span}-01`, dateOf(Date.UTC(year!, month!, 0))] : [span, span];
  return timetable.dates(first.slice(0, DAY), last.slice(0, DAY)).filter((date) => date.startsWith(span));
}

/**
 * The run that counts for an unscheduled period: the one for the latest time of day, or a newer one for the whole day. Runs for different times may
 * have different outputs. @param runs the newest first
 */
function latestOf(runs: readonly LedgerRun[]): LedgerRun | undefined {
  const latest = runs.reduce((date, run) => (run.date > date ? run.date : date), '');
  return runs.find(({ date, period = date }) => latest.startsWith(period) || date === latest);
}

function describeMissing(missing: readonly string[], periods: number, values: Parameters): string {
  const pairs = Object.entries(values).map((pair) => ` ${pair.join('=')}`);
  const others = missing.length > 1 ? ` and ${missing.length - 1} more of its ${periods} periods` : '';
  return `it has no run${pairs.length > 0 ? ` with${pairs.join('')}` : ''} for ${missing[0]}${others}`;
}
