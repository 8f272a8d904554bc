/** Builds the document that reruns a job, for `job retry` and `job run-again`. `present` compares the job's local programs with the uploaded ones. */
import type { WorkflowExecutionDescription } from '@temporalio/client';
import { shellWord } from '../../../services/base/shell-words.ts';
import { parseJob } from '../../../services/fuxi/core/document/document.ts';
import { whyNotRerun } from '../../../services/fuxi/core/job-master/pipelines.ts';
import { FAILED_KEPT_MS } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { withDate } from '../../../services/fuxi/core/schedule/job-dates.ts';
import { withScheduleFields } from '../../../services/fuxi/core/schedule/run-identity.ts';
import type { Temporal } from '../../connect/temporal.ts';
import { jobDocumentOf, requireJob } from '../../operations/existing-job.ts';
import { hasEnded } from '../../temporal/running-workflows.ts';
import { UsageError, withNpxPrefix } from '../../terminal/action.ts';
import { ask } from '../../terminal/ask.ts';
import { comparePrograms, type ProgramComparison } from './compare-programs.ts';
import type { JsonObject } from './job-values.ts';
import { assertMayControl } from './may-control.ts';
import type { PackedPrograms } from './packing.ts';
import { type JobSource, type PreparedJob, uploadPrograms, warnOfOldSchedule } from './send-job.ts';

const HOURS_KEPT = FAILED_KEPT_MS / 3_600_000;

export interface RerunOptions {
  dir: string;
  program?: 'new' | 'old';
  /** The first of the tasks that run again although they had finished. */
  from?: string;
}

const say = (text: string): void => void process.stderr.write(withNpxPrefix(`feitian: ${text}\n`));

/** Prepares a failed job to continue. Throws if it still runs, has succeeded, left nothing to continue from, or has an invalid document. */
export async function prepareRetry(temporal: Temporal, id: string, { dir, program, from }: RerunOptions): Promise<PreparedJob> {
  const run = await requireJob(temporal.client, id);
  const refusal = whyNoRetry(id, run.status.name, run.closeTime && Date.now() - run.closeTime.getTime());
  if (refusal && (from === undefined || !hasEnded(run.status.name))) throw new Error(refusal);
  const { job, present, wasFresh } = await loadSubmittedJob(temporal, run);
  const tasks = Object.keys(job.document.tasks ?? {});
  if (from !== undefined && !tasks.includes(from)) throw new UsageError(`${id} has no task "${from}"; its tasks are ${tasks.join(', ')}`);
  if (refusal) say(`${id} can't be continued, so any other tasks run again too, unless they can be skipped`);
  const chosen = program ?? (present.state === 'changed' ? await askNewOrOld(id) : 'old');
  if (present.state === 'unknown' && program === 'new') throw noPrograms(present.why);
  if (present.state === 'unknown' && !program) say(`it runs with the programs that were sent, which can't be compared: ${present.why}`);
  const document = present.state === 'changed' && chosen === 'new' ? await uploadNewPrograms(temporal, present.packed, dir) : job.document;
  const fresh = from === undefined ? wasFresh : [from];
  return { ...job, document: { ...document, ...(refusal ? {} : { retryOf: run.runId }), ...(fresh ? { fresh } : {}) } };
}

/** Reruns a job from the start, with the same document and date but by default with the current programs. */
export async function prepareRunAgain(temporal: Temporal, id: string, { dir, program }: RerunOptions): Promise<PreparedJob> {
  const run = await requireJob(temporal.client, id);
  if (!hasEnded(run.status.name)) throw new Error(notEnded(id));
  const { job, present } = await loadSubmittedJob(temporal, run);
  if (present.state === 'same' || program === 'old') return job;
  if (present.state === 'unknown') throw noPrograms(present.why);
  return { ...job, document: await uploadNewPrograms(temporal, present.packed, dir) };
}

async function uploadNewPrograms({ client }: Temporal, packed: PackedPrograms, dir: string): Promise<JsonObject> {
  const document = await uploadPrograms(packed, dir);
  await warnOfOldSchedule(client, document);
  return document;
}

const noPrograms = (why: string): Error =>
  new Error(`the new programs can't be found: ${why}. Add --program old, or use: feitian job submit FILE`);

async function loadSubmittedJob(
  { client, cluster }: Temporal,
  run: WorkflowExecutionDescription,
): Promise<{ job: PreparedJob; present: ProgramComparison; wasFresh: boolean }> {
  const { workflowId: id, searchAttributes, startTime, memo } = run;
  const { retryOf: _, submitter: __, fresh, ...given } = await jobDocumentOf(client, run);
  if (!parseJob(given).ok)
    throw new Error(
      `the document of ${id} has mistakes; see them with: feitian job status ${shellWord(id)}, correct it, and use: feitian job submit FILE`,
    );
  const refusal = whyNotRerun(id, given);
  if (refusal) throw new Error(refusal);
  await assertMayControl(cluster, id, given);
  const [planned = startTime] = (searchAttributes.TemporalScheduledStartTime ?? []) as Date[];
  const job = {
    document: withDate(withScheduleFields(given, memo), planned.getTime()) as JsonObject,
    source: memo?.source as JobSource | undefined,
  };
  const present = await comparePrograms(job, cluster.name);
  const { date } = job.document;
  if (present.isEdited)
    say(
      `${job.source!.file} has changed since, but this runs the document as it was. To run the new one: feitian job submit FILE${date ? ` --date ${date}` : ''}`,
    );
  return { job, present, wasFresh: fresh === true };
}

async function askNewOrOld(id: string): Promise<'new' | 'old'> {
  const changed = `the programs of ${id} have changed since they were sent`;
  const chosen = await ask(`${changed}. Run the new or the old ones?`);
  if (chosen === 'new' || chosen === 'old') return chosen;
  throw new UsageError(`${changed}; add --program new, or --program old`);
}

const notEnded = (id: string): string =>
  `${id} has not ended; see it with: feitian job watch ${shellWord(id)}, or end it with: feitian job cancel ${shellWord(id)}`;

function whyNoRetry(id: string, status: string, endedForMs = 0): string | undefined {
  const fromStart = `to run all of it, use: feitian job run-again ${shellWord(id)}`;
  if (status === 'COMPLETED') return `${id} has succeeded, so no task is left; ${fromStart}`;
  if (!hasEnded(status)) return notEnded(id);
  if (status !== 'FAILED') return `${id} did not fail, but was ended (${status.toLowerCase()}), so it can't be continued; ${fromStart}`;
  if (endedForMs >= FAILED_KEPT_MS) return `${id} failed more than ${HOURS_KEPT} hours ago, and its files are removed; ${fromStart}`;
  return undefined;
}
