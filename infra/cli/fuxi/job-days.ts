/** `feitian job days`: the state of each period of a job. */
import type { Command } from 'commander';
import { onTemporal, type Temporal } from '../../connect/temporal.ts';
import { checkPeriod, readRecords } from '../../repair/check-periods.ts';
import { type JobChoice, periodsIn, rangeOf, readHistory } from '../../repair/job-history.ts';
import type { DateRange } from '../../repair/periods.ts';
import { withSources } from '../../repair/sources.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { date } from '../shared/arguments.ts';
import { verb } from '../shared/verb.ts';
import { type DaysView, describeDays } from './days-view.ts';
import { withSetOption } from './job-values.ts';

export function registerDays(job: Command): void {
  withSetOption(
    verb(
      job,
      'days <job>',
      'show a calendar of the periods of a job: done, failed, running, missing or stale, and why',
      'feitian job days sales',
    ),
  )
    .option('--from <date>', 'the first day or time (default: that of its first run)', date)
    .option('--to <date>', 'the last day or time (default: today)', date)
    .option('--group <group>', 'its quota group (default: that of its schedule, or of its latest run)')
    .run(onTemporal, readDays, describeDays);
}

function readDays({ client }: Temporal, name: string, options: VerbOptions & JobChoice & Partial<DateRange>): Promise<DaysView> {
  return withSources(client, options.dir, async (sources) => {
    const history = await readHistory(sources, name, options);
    const unchecked = periodsIn(history, rangeOf(history, options));
    const records = await readRecords(sources, history);
    const periods: DaysView['periods'] = [];
    for (const each of unchecked) {
      const { run, ...period } = await checkPeriod(sources, history, records, each);
      periods.push({ ...period, ...(run && { id: run.workflowId }) });
    }
    const { quotaGroup, parameters, document } = history;
    return { job: name, quotaGroup, parameters, isScheduled: document !== undefined, periods };
  });
}
