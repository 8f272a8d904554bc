/** `feitian job backfill`: starts a workflow that runs a scheduled job for past dates: all of them, or those that need a repair. */

import type { Client, WorkflowHandleWithFirstExecutionRunId } from '@temporalio/client';
import { type Command, InvalidArgumentError } from 'commander';
import { type Notes, withoutNotes } from '../../../services/base/notes.ts';
import { timetableOf } from '../../../services/base/timetable.ts';
import {
  BACKFILL_CONCURRENCY_MAX,
  BACKFILL_DATES_MAX,
  type Backfill,
  type BackfillProgress,
  FUXI_BACKFILL,
  FUXI_REPAIR,
  REPAIRED_STATES,
  type RepairPlan,
  repairOf,
} from '../../../services/fuxi/backfill-contract.ts';
import { localTime } from '../../../services/fuxi/core/schedule/job-dates.ts';
import { dailyUnlessTimed } from '../../../services/repair/core/periods.ts';
import { onTemporal, type Temporal } from '../../connect/temporal.ts';
import { startAlone } from '../../operations/backfills.ts';
import { showProgress } from '../../temporal/follow-workflow.ts';
import type { JobSchedule } from '../../temporal/job-schedules.ts';
import { print, printJson, UsageError } from '../../terminal/action.ts';
import { ask } from '../../terminal/ask.ts';
import { LineDisplay } from '../../terminal/progress-display.ts';
import { formatCount, quantity } from '../../terminal/units.ts';
import { date, positiveNumber } from '../shared/arguments.ts';
import {
  createWaitAndReport,
  printStarted,
  type StartOptions,
  startedWorkflowOf,
  type WaitStrategy,
  withWaitOptions,
} from '../shared/start-workflow.ts';
import { verb } from '../shared/verb.ts';
import { askPlan, describePlan, printNotes, shownNotes } from './backfill-plan.ts';
import type { JsonObject } from './job-values.ts';
import { runnableSchedule } from './runnable-schedule.ts';
import { watchOutput } from './watch-output.ts';

interface BackfillOptions extends StartOptions, Omit<Backfill, 'job' | 'dates'> {
  yes?: boolean;
  dryRun?: boolean;
}

type RepairedState = (typeof REPAIRED_STATES)[number];

export function registerBackfill(parent: Command): void {
  withWaitOptions(
    verb(
      parent,
      'backfill <job>',
      'run a job for each time of its schedule on past days, the oldest first, or repair some of them; `job cancel` ends it',
      'feitian job backfill report --from 2026-01-01 --to 2026-01-30 --at-once 3 --watch',
      'feitian job backfill report --only failed,missing,stale --downstream',
    ),
  )
    .option('--from <date>', 'the first day, or a time such as 2026-01-31T02:15 (default with --only: that of its first run)', date)
    .option('--to <date>', 'the last day or time (default with --only: today)', date)
    .option('--only <states>', `only the periods in these states, with commas: ${REPAIRED_STATES.join(', ')}`, states)
    .option('--downstream', 'also run the periods of scheduled jobs that depend on them')
    .option('--dry-run', 'only print what would run')
    .option('--yes', 'with --only or --downstream: start without asking')
    .option('--at-once <n>', 'how many jobs run at the same time', atOnce, 1)
    .run(onTemporal, (temporal, name: string, options: BackfillOptions) => {
      if (!options.only && !(options.from && options.to)) throw new UsageError('give the days with --from and --to, or use --only');
      return (options.only || options.downstream ? repairPeriods : backfillAll)(temporal, name, options);
    });
}

async function backfillAll(temporal: Temporal, name: string, options: BackfillOptions): Promise<void> {
  const schedule = await runnableSchedule(temporal, name);
  const dates = pastDates(schedule.document, options.from!, options.to!);
  if (options.dryRun) {
    const { jobs: _, ...plan } = await askPlan(temporal.client, { job: { ...schedule.document, name }, dates, atOnce: options.atOnce });
    return printPlan(plan, options);
  }
  const handle = await startBackfill(temporal.client, schedule, dates, options.atOnce);
  // Otherwise the notes come with the result.
  if (!options.wait && !options.watch) await printNotes(handle);
  await follow(temporal, handle, options);
}

async function repairPeriods(temporal: Temporal, name: string, options: BackfillOptions): Promise<void> {
  const { document, described } = await runnableSchedule(temporal, name);
  const { only, downstream, from, to, atOnce } = options;
  const request = { job: { ...document, name }, only, downstream, from, to, atOnce };
  const { jobs: others, ...plan } = await askPlan(temporal.client, request);
  for (const other of others) await runnableSchedule(temporal, other.document.name);
  // The user confirms this very plan, so it is not made again.
  const repair = repairOf(request, { ...plan, jobs: others }, described.action.memo);
  if (options.dryRun || plan.runs.length === 0) return printPlan(plan, options);
  if (!options.json) printPlan(plan, options);
  if (!options.yes) {
    const jobs = quantity(plan.runs.length, 'job');
    const reply = options.json ? undefined : await ask(`Run ${jobs}? [y/N]`);
    if (reply === undefined) throw new UsageError(`this would run ${jobs}; add --yes to start, or --dry-run to see the plan`);
    if (!/^y(es)?$/.test(reply)) throw new Error('nothing was started');
  }
  await follow(temporal, await startAlone(temporal.client, FUXI_REPAIR, name, repair), options, plan);
}

const printPlan = (plan: RepairPlan, { json }: BackfillOptions): void => (json ? printJson(plan) : print(describePlan(plan)));

async function follow(
  temporal: Temporal,
  handle: WorkflowHandleWithFirstExecutionRunId,
  options: StartOptions,
  plan?: RepairPlan,
): Promise<void> {
  const started = { ...startedWorkflowOf(temporal.cluster, handle), ...plan };
  const waits = options.wait || options.watch;
  if (!(waits && options.json)) printStarted(started, options);
  if (waits) await createBackfillWait(plan)(handle, started, options, temporal);
}

export async function startBackfill(
  client: Client,
  { name, document: job, described }: JobSchedule,
  dates: string[],
  atOnce: number,
): Promise<WorkflowHandleWithFirstExecutionRunId> {
  const handle = await startAlone(client, FUXI_BACKFILL, name, { job, dates, atOnce }, described.action.memo);
  process.stderr.write(`feitian: ${quantity(dates.length, 'job')}, from ${dates[0]} to ${dates.at(-1)}\n`);
  return handle;
}

function states(text: string, before: readonly RepairedState[] = []): RepairedState[] {
  const given = text.split(',') as RepairedState[];
  if (!given.every((state) => REPAIRED_STATES.includes(state)))
    throw new InvalidArgumentError(`Expected some of ${REPAIRED_STATES.join(',')}.`);
  return [...before, ...given];
}

function atOnce(text: string): number {
  if (positiveNumber(text) > BACKFILL_CONCURRENCY_MAX) throw new InvalidArgumentError(`more than ${BACKFILL_CONCURRENCY_MAX}.`);
  return positiveNumber(text);
}

function pastDates(job: JsonObject, from: string, to: string): string[] {
  const now = localTime(job.timezone, Date.now());
  if (from.slice(0, to.length) > to) throw new UsageError('--from is after --to');
  if (to > now) throw new UsageError(`--to is in the future: it is ${now}`);
  const dates = dailyUnlessTimed(timetableOf(job))
    .dates(from, to, BACKFILL_DATES_MAX)
    .filter((each) => each <= now);
  if (dates.length === 0) throw new UsageError(`the schedule of ${job.name} has no past time on these days`);
  if (dates.length > BACKFILL_DATES_MAX)
    throw new UsageError(`a backfill has at most ${formatCount(BACKFILL_DATES_MAX)} jobs; choose fewer days`);
  return dates;
}

export const progressLine = ({ dates, done, running, failed }: BackfillProgress): string =>
  [
    `${done} of ${dates} done`,
    ...(failed.length > 0 ? [`${failed.length} failed`] : []),
    ...(running.length > 0 ? [`now ${running.join(', ')}`] : []),
  ].join(', ');

/** @param printed the notes that were printed with the plan, which the result does not repeat */
const createBackfillWait =
  (printed: Notes = {}): WaitStrategy['waitAndReport'] =>
  (handle, started, options, temporal) => {
    const display = new LineDisplay(process.stderr, progressLine);
    const output = { client: temporal.client, dir: options.dir, runId: started.runId };
    return createWaitAndReport<BackfillProgress, BackfillProgress>({
      watch: () => showProgress(handle, display).finally(watchOutput(handle, output, (text) => display.say(text))),
      describe: ({ progress }) => progress && [...shownNotes(withoutNotes(progress, printed)), progressLine(progress)].join('\n'),
    })(handle, started, options, temporal);
  };

export const untilBackfillEnds: WaitStrategy['waitAndReport'] = createBackfillWait();
