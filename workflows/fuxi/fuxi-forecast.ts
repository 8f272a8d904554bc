import { isCancellation, proxyActivities, setCurrentDetails, workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { withCodeBlocks } from '../../services/base/code-block.ts';
import { parseJob } from '../../services/fuxi/core/document/document.ts';
import { withDate } from '../../services/fuxi/core/schedule/job-dates.ts';
import type { JobForecast } from '../../services/fuxi/forecast-contract.ts';
import { invalidDocument } from '../invalid-document.ts';
import { rootCauseOf } from '../root-cause.ts';
import { PLAN_OPTIONS } from './job-run.ts';

const { forecastJob } = proxyActivities<Activities>(PLAN_OPTIONS);

/** Tells which tasks of a job document a run would skip, for `feitian job plan`. */
export async function fuxiForecast(document: unknown): Promise<JobForecast> {
  const parsed = parseJob(withDate(document, Date.now()));
  if (!parsed.ok) throw invalidDocument('InvalidJob', parsed.problems);
  const summary = `compare the programs and inputs of ${parsed.job.name} with its earlier runs`;
  const show = (phase: string, text?: string): void => setCurrentDetails(withCodeBlocks(`**Plan of a job**: ${phase}`, text));
  show('running');
  try {
    const forecast = await forecastJob.executeWithOptions({ summary }, [{ runId: workflowInfo().runId, job: parsed.job }]);
    const lines = Object.entries(forecast).map(([task, { outcome, because }]) => `${task} (${outcome}): ${because}`);
    show('done', lines.join('\n'));
    return forecast;
  } catch (error) {
    show(isCancellation(error) ? 'cancelled' : 'failed', rootCauseOf(error).message);
    throw error;
  }
}
