/** Reads the lineage records of a job. */

import { append } from '../../../services/base/append.ts';
import { onDemand } from '../../../services/base/on-demand.ts';
import type { PeriodRecords } from '../../../services/repair/core/check-periods.ts';
import type { JobHistory } from '../../../services/repair/core/job-history.ts';
import { outputKey } from '../../../services/repair/core/match-outputs.ts';
import type { DateRange, Period } from '../../../services/repair/core/periods.ts';
import type { Sources } from './sources.ts';

export interface JobRecords extends PeriodRecords {
  /** Set if these are only the records of some periods. */
  readAll?(): Promise<JobRecords>;
}

/** The timeout is long because lineage lists the input files of every record that it returns. */
const LINEAGE_TIMEOUT_MS = 300_000;

/** Reads the records of all dates, because a run for any date may have replaced an output. */
export function readRecords(sources: Sources, history: JobHistory): Promise<JobRecords> {
  // One month at a time, because the size of a reply is limited.
  const months = new Set(history.runs.map(({ date }) => date.slice(0, 'yyyy-MM'.length)));
  return readRanges(
    sources,
    history,
    [...months].map((month) => ({ from: month, to: month })),
  );
}

/** Reads the records of consecutive periods. A check reads the others only if it misses an output. */
export async function readRecordsIn(sources: Sources, history: JobHistory, periods: readonly Period[]): Promise<JobRecords> {
  const days = periods.flatMap(({ period, run }) => (run ? period.slice(0, 'yyyy-MM-dd'.length) : []));
  const records = await readRanges(sources, history, days.length > 0 ? [{ from: days[0]!, to: days.at(-1)! }] : []);
  return { ...records, readAll: onDemand(() => readRecords(sources, history)).get };
}

async function readRanges({ lineage }: Sources, { name, quotaGroup, timetable }: JobHistory, ranges: DateRange[]): Promise<JobRecords> {
  const found: JobRecords = { byOutput: new Map(), byPeriod: new Map(), isPartial: false };
  for (const { from, to } of ranges) {
    const request = { job: name, quotaGroup, fromDate: from, toDate: to };
    const { records, withheld } = await lineage.recordsOfJob(request, { timeoutMs: LINEAGE_TIMEOUT_MS });
    found.isPartial ||= withheld > 0;
    for (const record of records) {
      found.byOutput.set(outputKey(record.output), record);
      append(found.byPeriod, timetable.periodOf(record.date), record);
    }
  }
  return found;
}
