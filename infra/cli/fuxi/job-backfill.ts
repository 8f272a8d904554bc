/** `feitian job schedules backfill`: starts a workflow that runs a scheduled job once for each of its scheduled times in a past period. */
import type { Client, WorkflowHandleWithFirstExecutionRunId } from '@temporalio/client';
import { type Command, InvalidArgumentError } from 'commander';
import { timetableOf } from '../../../services/base/timetable.ts';
import {
  BACKFILL_CONCURRENCY_MAX,
  BACKFILL_DATES_MAX,
  type BackfillProgress,
  FUXI_BACKFILL,
} from '../../../services/fuxi/backfill-contract.ts';
import { localTime } from '../../../services/fuxi/core/job-dates.ts';
import { showProgress } from '../../temporal/follow-workflow.ts';
import type { JobSchedule } from '../../temporal/job-schedules.ts';
import { createWaitAndReport, type StartOptions, startAndFollow, startWorkflow, withWaitOptions } from '../../temporal/start-workflow.ts';
import { UsageError } from '../../terminal/action.ts';
import { LineDisplay } from '../../terminal/progress-display.ts';
import { formatCount, quantity } from '../../terminal/units.ts';
import { date, positiveNumber } from '../shared/arguments.ts';
import { verb } from '../shared/verb.ts';
import type { JsonObject } from './job-values.ts';
import { runnableSchedule } from './runnable-schedule.ts';

interface BackfillOptions extends StartOptions {
  from: string;
  to: string;
  atOnce: number;
}

export function registerBackfill(schedules: Command): void {
  withWaitOptions(
    verb(
      schedules,
      'backfill <job>',
      'run a job for each time of its schedule on past days, the oldest first; `job cancel` ends it',
      'feitian job schedules backfill report --from 2026-01-01 --to 2026-01-30 --at-once 3 --watch',
    ),
  )
    .requiredOption('--from <date>', 'the first day, or a time such as 2026-01-31T02:15', date)
    .requiredOption('--to <date>', 'the last day or time', date)
    .option('--at-once <n>', 'how many jobs run at the same time', atOnce, 1)
    .answer((name: string, options: BackfillOptions) =>
      startAndFollow(
        options,
        async (client, cluster) => {
          const schedule = await runnableSchedule({ client, cluster }, name);
          return startBackfill(client, schedule, pastDates(schedule.document, options), options.atOnce);
        },
        { waitAndReport: untilBackfillEnds },
      ),
    );
}

export async function startBackfill(
  client: Client,
  { name, document: job, described }: JobSchedule,
  dates: string[],
  atOnce: number,
): Promise<WorkflowHandleWithFirstExecutionRunId> {
  // One id per schedule: two concurrent backfills would break both the order and the concurrency limit.
  const id = `backfill-${name}`;
  const handle = await startWorkflow(client, FUXI_BACKFILL, id, { job, dates, atOnce }, { memo: described.action.memo ?? {} }).catch(
    (error: Error) => {
      if (error.name !== 'WorkflowExecutionAlreadyStartedError') throw error;
      throw new Error(`a backfill of ${name} is running; wait for it with: feitian job watch ${id}`, { cause: error });
    },
  );
  process.stderr.write(`feitian: ${quantity(dates.length, 'job')}, from ${dates[0]} to ${dates.at(-1)}\n`);
  return handle;
}

function atOnce(text: string): number {
  if (positiveNumber(text) > BACKFILL_CONCURRENCY_MAX) throw new InvalidArgumentError(`more than ${BACKFILL_CONCURRENCY_MAX}.`);
  return positiveNumber(text);
}

function pastDates(job: JsonObject, { from, to }: BackfillOptions): string[] {
  const now = localTime(job.timezone, Date.now());
  if (from.slice(0, to.length) > to) throw new UsageError('--from is after --to');
  if (to > now) throw new UsageError(`--to is in the future: it is ${now}`);
  const dates = timetableOf(job)
    .dates(from, to, BACKFILL_DATES_MAX)
    .filter((each) => each <= now);
  if (dates.length === 0) throw new UsageError(`the schedule of ${job.name} has no past time on these days`);
  if (dates.length > BACKFILL_DATES_MAX)
    throw new UsageError(`a backfill has at most ${formatCount(BACKFILL_DATES_MAX)} jobs; choose fewer days`);
  return dates;
}

const progressLine = ({ dates, done, running, failed }: BackfillProgress): string =>
  [
    `${done} of ${dates} done`,
    ...(failed.length > 0 ? [`${failed.length} failed`] : []),
    ...(running.length > 0 ? [`now ${running.join(', ')}`] : []),
  ].join(', ');

export const untilBackfillEnds = createWaitAndReport<BackfillProgress, BackfillProgress>({
  watch: (handle) => showProgress(handle, new LineDisplay(process.stderr, progressLine)),
  describe: ({ progress }) => progress && progressLine(progress),
});
