/** What a retry or another run of a job starts from. */

import type { Client, WorkflowExecutionDescription } from '@temporalio/client';
import { shellWord } from '../../services/base/shell-words.ts';
import { parseJob } from '../../services/fuxi/core/document/document.ts';
import { whyNotRerun } from '../../services/fuxi/core/job-master/pipelines.ts';
import { FAILED_KEPT_MS } from '../../services/fuxi/core/reuse/kept-outputs.ts';
import { type JsonObject, withDate } from '../../services/fuxi/core/schedule/job-dates.ts';
import { withScheduleFields } from '../../services/fuxi/core/schedule/run-identity.ts';
import { isJobRequest } from '../../services/fuxi/request-contract.ts';
import { hasEnded } from '../temporal/running-workflows.ts';
import { jobDocumentOf } from './existing-job.ts';

const HOURS_KEPT = FAILED_KEPT_MS / 3_600_000;

/** The run can't be retried, promoted or run again. */
export class RerunRefusal extends Error {}

/** The document of a run, with its date. Throws if it can't be started again. */
export async function submittedJob(
  client: Client,
  run: WorkflowExecutionDescription,
): Promise<{ document: JsonObject; wasFresh: boolean }> {
  const { workflowId: id, searchAttributes, startTime, memo } = run;
  const { retryOf: _, submitter: __, fresh, ...given } = await jobDocumentOf(client, run);
  if (isJobRequest(given)) throw new RerunRefusal(`${id} has ended before it had a document; start it again with the same input`);
  if (!parseJob(given).ok)
    throw new RerunRefusal(
      `the document of ${id} has mistakes; see them with: feitian job status ${shellWord(id)}, correct it, and use: feitian job submit FILE`,
    );
  const refusal = whyNotRerun(id, given);
  if (refusal) throw new RerunRefusal(refusal);
  const [planned = startTime] = (searchAttributes.TemporalScheduledStartTime ?? []) as Date[];
  return { document: withDate(withScheduleFields(given, memo), planned.getTime()) as JsonObject, wasFresh: fresh === true };
}

/** A trial is promoted only once. A promotion runs again as a normal job, or as a trial if it has not succeeded. */
export function forNewRun(earlier: JsonObject, { status }: WorkflowExecutionDescription): JsonObject {
  // These hold only for the date, or the rows, that the user has had in mind.
  const { promotes, supersedes: _dates, rebuild: _rebuilt, acceptRows: _accepted, ...document } = earlier;
  return promotes && status.name !== 'COMPLETED' ? { ...document, trial: true } : document;
}

/** The run that a new one with this document must claim, so that nobody retries it afterwards. A document with `retryOf` names it itself. */
export const rerunOf = ({ retryOf }: JsonObject, { runId, status }: WorkflowExecutionDescription): string | undefined =>
  retryOf === undefined && hasEnded(status.name) && status.name !== 'COMPLETED' ? runId : undefined;

/** @param from a task that runs again with those after it. A job that can't be continued then starts anew */
export function assertMayRetry(run: WorkflowExecutionDescription, from?: string): void {
  const refusal = whyNoRetry(run);
  if (refusal && (from === undefined || !hasEnded(run.status.name))) throw new RerunRefusal(refusal);
}

export function whyNoSuchTask(id: string, { tasks = {} }: JsonObject, task: string | undefined): string | undefined {
  const names = Object.keys(Object(tasks));
  return task === undefined || names.includes(task) ? undefined : `${id} has no task "${task}"; its tasks are ${names.join(', ')}`;
}

export function forRetry(
  document: JsonObject,
  run: WorkflowExecutionDescription,
  { wasFresh, from }: { wasFresh: boolean; from?: string | undefined },
): JsonObject {
  const fresh = from === undefined ? wasFresh : [from];
  const continued = whyNoRetry(run) ? forNewRun(document, run) : { ...document, retryOf: run.runId };
  return fresh ? { ...continued, fresh } : continued;
}

export const notEnded = (id: string): string =>
  `${id} has not ended; see it with: feitian job watch ${shellWord(id)}, or end it with: feitian job cancel ${shellWord(id)}`;

export function whyNoRetry({ workflowId: id, status: { name: status }, closeTime }: WorkflowExecutionDescription): string | undefined {
  const fromStart = `to run all of it, use: feitian job run-again ${shellWord(id)}`;
  if (status === 'COMPLETED') return `${id} has succeeded, so no task is left; ${fromStart}`;
  if (!hasEnded(status)) return notEnded(id);
  if (status !== 'FAILED') return `${id} did not fail, but was ended (${status.toLowerCase()}), so it can't be continued; ${fromStart}`;
  if (Date.now() - closeTime!.getTime() >= FAILED_KEPT_MS)
    return `${id} failed more than ${HOURS_KEPT} hours ago, and its files are removed; ${fromStart}`;
  return undefined;
}
