import { readFile } from 'node:fs/promises';
import type { Client } from '@temporalio/client';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';
import { jobSummary } from '../../../services/fuxi/core/job-master/job-summary.ts';
import type { JobProgress, JobResult } from '../../../services/fuxi/progress-contract.ts';
import { describeFailure, explainFailure } from '../../temporal/failure.ts';
import { lastProgress } from '../../temporal/follow-workflow.ts';
import { newJobId } from '../fuxi/job-document.ts';
import { type JobDisplay, watchJob } from '../fuxi/watch-job.ts';

const readExample = (name: string): Promise<string> => readFile(new URL(`../../examples/${name}`, import.meta.url), 'utf8');

/** The example, with its program inside and with `cache`, so that a second run can skip its tasks. */
async function readDocument(): Promise<Record<string, unknown>> {
  const document = JSON.parse(await readExample('wordcount.json'));
  document.tasks.map.cache = true;
  document.tasks.reduce = { ...document.tasks.reduce, instances: 3, cache: true };
  document.pipes.at(-1).destination.overwrite = true;
  return { ...document, files: { 'wordcount.ts': await readExample('wordcount.ts') } };
}

export interface CountedWords {
  result: JobResult;
  progress: JobProgress;
}

export interface CountWordsOptions {
  client: Client;
  signal: AbortSignal;
  onStart: (job: { id: string; runId: string }) => void;
  onProgress: (progress: JobProgress) => void;
  display: JobDisplay;
}

/** For the demo: submits the word count through a plain Temporal client, and shows its progress in `display` until it ends. */
export async function countWords({ client, signal, onStart, onProgress, display }: CountWordsOptions): Promise<CountedWords> {
  const document = await readDocument();
  const id = newJobId(document);
  const handle = await client.workflow.start('fuxiJob', {
    taskQueue: FEITIAN_QUEUE,
    workflowId: id,
    args: [document],
    staticSummary: jobSummary(document),
  });
  onStart({ id, runId: handle.firstExecutionRunId });
  await watchJob(handle, { onProgress, signal, display });
  signal.throwIfAborted();
  const result = await handle.result().catch((error) => {
    throw new Error(`the job failed: ${describeFailure(explainFailure(error))}`, { cause: error });
  });
  const progress = await lastProgress<JobProgress>(handle);
  if (!progress) throw new Error(`the job ${id} is done, but no worker answers how long its phases took`);
  return { result: result as JobResult, progress };
}
