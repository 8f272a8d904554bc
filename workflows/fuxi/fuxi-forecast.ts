import { proxyActivities, workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { parseJob } from '../../services/fuxi/core/document/document.ts';
import { encodeJob } from '../../services/fuxi/core/document/encoding.ts';
import { forecastWarnings } from '../../services/fuxi/core/job-master/warnings.ts';
import { withDate } from '../../services/fuxi/core/schedule/job-dates.ts';
import type { JobForecast } from '../../services/fuxi/forecast-contract.ts';
import { invalidDocument } from '../invalid-document.ts';
import { PLAN_OPTIONS } from './job-activities.ts';
import { withDetails } from './with-details.ts';

const { forecastJob } = proxyActivities<Activities>(PLAN_OPTIONS);

/** Tells which tasks of a job document a run would skip, for `feitian job plan`. */
export async function fuxiForecast(document: unknown): Promise<JobForecast> {
  const parsed = parseJob(withDate(document, Date.now()));
  if (!parsed.ok) throw invalidDocument('InvalidJob', parsed.problems);
  const summary = `compare the programs and inputs of ${parsed.job.name} with its earlier runs`;
  const describe = (forecast: JobForecast): string =>
    [
      ...forecastWarnings(forecast).map((warning) => `warning: ${warning}`),
      ...Object.entries(forecast).map(([task, { outcome, because }]) => `${task} (${outcome}): ${because}`),
    ].join('\n');
  return await withDetails('Plan of a job', describe, () =>
    forecastJob.executeWithOptions({ summary }, [{ runId: workflowInfo().runId, job: encodeJob(parsed.job) }]),
  );
}
