/**
 * Evaluates a dependency (`after`) on a recurring job: has it succeeded for a *span*, which is a month, day, hour or minute? The input is the job's
 * *ledger*, the list of its runs. A *period* is the time that one scheduled run covers, such as a day.
 *
 * 1. Each period of the job's schedule within the span needs a run.
 * 2. Among the runs of a period, the one that ended last counts, however it was started.
 * 3. While a run is running or queued in a backfill, its output is about to change, so nothing counts.
 * 4. This must hold for each set of parameters that the job has run with in the span, and for those of its schedule.
 */
import { parseCron } from '../../base/cron.ts';
import { dateOf, Timetable } from '../../base/timetable.ts';
import type { LedgerRun } from '../jobs-contract.ts';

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
export function evaluateSpan(all: readonly LedgerRun[], { span, parameters, schedule, scheduled }: SpanQuery): SpanVerdict {
  const runs = all.filter((run) => parametersAgree(run.parameters, parameters)).sort((a, b) => b.atMs - a.atMs);
  const ended = runs.filter(hasEnded);
  const periods = periodsOf(span, ended, ended.find((run) => run.schedule)?.schedule ?? schedule);
  const isInSpan = (run: LedgerRun): boolean => periods.wanted.has(periods.of(run.date));
  const isSuperseded = ({ outcome, workflowId, atMs }: LedgerRun): boolean =>
    outcome === 'queued' && ended.some((run) => run.workflowId === workflowId && run.atMs >= atMs);
  const unfinished = runs.find((run) => !hasEnded(run) && (isInSpan(run) || run.date.startsWith(span)) && !isSuperseded(run));
  if (unfinished) return { why: `${unfinished.workflowId} has not ended` };

  const counted = ended.filter(isInSpan);
  const needed = [
    ...counted.map((run) => run.parameters),
    ...(scheduled && counted.length > 0 && parametersAgree(scheduled, parameters) ? [scheduled] : []),
  ];
  const sets = new Map(needed.map((values) => [JSON.stringify(Object.entries(values).sort()), values]));
  let last: LedgerRun | undefined;
  for (const values of sets.values()) {
    const byPeriod = new Map<string, LedgerRun[]>([...periods.wanted].map((period) => [period, []]));
    for (const run of counted) if (parametersAgree(run.parameters, values)) byPeriod.get(periods.of(run.date))!.push(run);
    const missing = [...byPeriod].filter(([, ofPeriod]) => ofPeriod.length === 0).map(([period]) => period);
    if (missing.length > 0) return { why: describeMissing(missing, byPeriod.size, values) };
    for (const ofPeriod of byPeriod.values()) {
      last = periods.isScheduled ? ofPeriod[0]! : latestOf(ofPeriod);
      if (last.outcome !== 'done') return { why: `${last.workflowId} ${last.outcome === 'failed' ? 'has failed' : 'was cancelled'}` };
    }
  }
  return last ? { run: { workflowId: last.workflowId, runId: last.runId } } : {};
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
function latestOf(runs: readonly LedgerRun[]): LedgerRun {
  const latest = runs.reduce((date, run) => (run.date > date ? run.date : date), '');
  return runs.find(({ date, period = date }) => latest.startsWith(period) || date === latest)!;
}

function describeMissing(missing: readonly string[], periods: number, values: Parameters): string {
  const pairs = Object.entries(values).map((pair) => ` ${pair.join('=')}`);
  const others = missing.length > 1 ? ` and ${missing.length - 1} more of its ${periods} periods` : '';
  return `it has no run${pairs.length > 0 ? ` with${pairs.join('')}` : ''} for ${missing[0]}${others}`;
}
