/** Finds out whether a successful period is stale: lineage reports changed data, or the job's schedule now has different programs. */

import { checkDeclaredOutputs, checkRecordedOutputs, dataFindings, withFindings } from '../../../services/repair/core/check-periods.ts';
import type { Finding } from '../../../services/repair/core/findings.ts';
import type { JobHistory } from '../../../services/repair/core/job-history.ts';
import type { Period } from '../../../services/repair/core/periods.ts';
import { pipelineFindings, recordComparer } from './check-programs.ts';
import type { JobRecords } from './read-records.ts';
import type { Sources } from './sources.ts';

export async function checkPeriod(sources: Sources, history: JobHistory, records: JobRecords, period: Period): Promise<Period> {
  if (period.state !== 'done' || period.isMadeUp) return period;
  if (!history.document) return withFindings(period, checkRecordedOutputs({ history, records, period }));
  const check = history.document.pipeline ? checkPipeline : checkTasks;
  return withFindings(period, await check(sources, history, records, period));
}

async function checkPipeline(sources: Sources, history: JobHistory, records: JobRecords, period: Period): Promise<Finding[]> {
  const run = period.run!;
  const findings = await pipelineFindings(sources, history.document!, run, records.byPeriod.get(period.period) ?? []);
  // An earlier run may have taken another branch. No repair would renew what only that one has published.
  return [...checkRecordedOutputs({ history, records, period }, run.startedAtMs), ...findings];
}

async function checkTasks(sources: Sources, history: JobHistory, records: JobRecords, period: Period): Promise<Finding[]> {
  const job = await sources.jobAt(history.document!, period.run!.date);
  const { findings, made, needsAllRecords } = checkDeclaredOutputs({ history, records, period }, job);
  if (needsAllRecords && records.readAll) return checkTasks(sources, history, await records.readAll(), period);
  const compare = recordComparer(sources, job);
  for (const { record, task } of made)
    for (const finding of [...(await compare(record, task)), ...dataFindings(record)]) findings.push({ ...finding, task });
  return findings;
}
