/** Applies the rules of the calendar and of `lineage` to a job's new document. */

import { isStepTable } from '../../../services/fuxi/core/job-master/pipelines.ts';
import type { StaleJob } from '../../../services/fuxi/repository-contract.ts';
import type { JobHistory } from '../../../services/repair/core/job-history.ts';
import { periodsIn, rangeOf } from '../../../services/repair/core/job-history.ts';
import { outputChecker } from '../repair/check-outputs.ts';
import { checkPeriod } from '../repair/check-period.ts';
import type { JobRecords } from '../repair/read-records.ts';
import type { Sources } from '../repair/sources.ts';

const REASONS_MAX = 3;

export async function findStale(sources: Sources, job: string, history: JobHistory, records: JobRecords): Promise<StaleJob | undefined> {
  const [periods, failed, outputs, reasons] = [new Set<string>(), new Set<string>(), new Set<string>(), new Set<string>()];
  const check = outputChecker(sources, history);
  for (const unchecked of periodsIn(history, rangeOf(history, {}))) {
    const { period, state, reasons: why } = await checkPeriod(sources, history, records, unchecked);
    if (state === 'stale') periods.add(period);
    for (const reason of state === 'stale' ? why : []) reasons.add(reason);
    for (const record of records.byPeriod.get(period) ?? []) {
      const { location } = record.output;
      if (isStepTable(location) || record.reasons.some(({ kind }) => kind === 'outputGone')) continue;
      if (record.freshness !== 'stale' && !(await check(record)).some((finding) => finding.state === 'stale')) continue;
      outputs.add(location);
      if (state === 'failed') failed.add(period);
    }
  }
  if (periods.size + outputs.size === 0) return undefined;
  const more = reasons.size > REASONS_MAX ? [`${reasons.size - REASONS_MAX} more`] : [];
  return {
    job,
    periods: [...periods],
    failed: [...failed],
    outputs: [...outputs].sort(),
    reasons: [...reasons].slice(0, REASONS_MAX).concat(more),
  };
}
