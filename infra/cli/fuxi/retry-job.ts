import type { WorkflowExecutionDescription, WorkflowHandle } from '@temporalio/client';
import type { JobProgress } from '../../../services/fuxi/progress-contract.ts';
import { ALREADY_RETRIED } from '../../../services/fuxi/request-contract.ts';
import type { Temporal } from '../../connect/temporal.ts';
import { requireJob } from '../../operations/existing-job.ts';
import {
  assertMayRetry,
  forNewRun,
  forRetry,
  notEnded,
  rerunOf,
  submittedJob,
  whyNoRetry,
  whyNoSuchTask,
} from '../../operations/rerun-job.ts';
import { explainFailure } from '../../temporal/failure.ts';
import { followProgress } from '../../temporal/follow-workflow.ts';
import { hasEnded } from '../../temporal/running-workflows.ts';
import { UsageError, withNpxPrefix } from '../../terminal/action.ts';
import { ask } from '../../terminal/ask.ts';
import type { JsonObject } from './job-values.ts';
import { findLocalEdits, type LocalEdits } from './local-edits.ts';
import { assertMayControl } from './may-control.ts';
import type { PackedPrograms } from './packing.ts';
import { type Limit, withLimits } from './retry-limits.ts';
import { type JobSource, type PreparedJob, uploadPrograms, warnOfOldSchedule } from './send-job.ts';

export interface RerunOptions {
  dir: string;
  program?: 'new' | 'old';
  /** The first of the tasks that run again although they had finished. */
  from?: string;
  with?: Limit[];
}

/** The claim is the first step of a retry, so only a busy or absent worker needs longer. */
const CLAIM_MS_MAX = 5_000;

const say = (text: string): void => void process.stderr.write(withNpxPrefix(`feitian: ${text}\n`));

/** Prepares a failed job to continue. Throws if it still runs, has succeeded, left nothing to continue from, or has an invalid document. */
export async function prepareRetry(
  temporal: Temporal,
  id: string,
  { dir, program, from, with: limits }: RerunOptions,
): Promise<PreparedJob> {
  const run = await requireJob(temporal.client, id);
  assertMayRetry(run, from);
  const { job, present, wasFresh } = await loadSubmittedJob(temporal, run);
  // A mistake shows before anything is asked or uploaded.
  withLimits(job.document, limits);
  const mistake = whyNoSuchTask(id, job.document, from);
  if (mistake) throw new UsageError(mistake);
  if (whyNoRetry(run)) say(`${id} can't be continued, so any other tasks run again too, unless they can be skipped`);
  const chosen = program ?? (present.state === 'changed' ? await askNewOrOld(id) : 'old');
  if (present.state === 'unknown' && program === 'new') throw noPrograms(present.why);
  if (present.state === 'unknown' && !program) say(`it runs with the programs that were sent, which can't be compared: ${present.why}`);
  const sent = present.state === 'changed' && chosen === 'new' ? await uploadNewPrograms(temporal, present.packed, dir) : job.document;
  const document = forRetry(withLimits(sent, limits), run, { wasFresh, from });
  return { document, source: sent === job.document ? job.source : withoutRevision(job), rerunOf: rerunOf(document, run) };
}

/** Waits for the start of a retry, and tells whether it has ended because its failed run was retried or run again before. */
export async function isRefusedRetry(handle: WorkflowHandle): Promise<boolean> {
  const hasBegun = ({ phase }: JobProgress): boolean => phase !== 'planning' && phase !== 'failed';
  const isOver = await followProgress(handle, hasBegun, { pollsAtEnd: false, signal: AbortSignal.timeout(CLAIM_MS_MAX) });
  if (!isOver) return false;
  return await handle.result().then(
    () => false,
    (error) => explainFailure(error).type === ALREADY_RETRIED,
  );
}

/** Reruns a job from the start, with the same document and date but by default with the current programs. */
export async function prepareRunAgain(temporal: Temporal, id: string, { dir, program }: RerunOptions): Promise<PreparedJob> {
  const run = await requireJob(temporal.client, id);
  if (!hasEnded(run.status.name)) throw new Error(notEnded(id));
  const { job, present } = await loadSubmittedJob(temporal, run);
  const again: PreparedJob = { ...job, document: forNewRun(job.document, run), rerunOf: rerunOf(job.document, run) };
  if (present.state === 'same' || program === 'old') return again;
  if (present.state === 'unknown') throw noPrograms(present.why);
  return { ...again, source: withoutRevision(job), document: forNewRun(await uploadNewPrograms(temporal, present.packed, dir), run) };
}

/** Other programs are not those of the run's commit. */
const withoutRevision = ({ source }: PreparedJob): JobSource | undefined => source && { ...source, repository: undefined };

async function uploadNewPrograms({ client }: Temporal, packed: PackedPrograms, dir: string): Promise<JsonObject> {
  const document = await uploadPrograms(packed, dir);
  await warnOfOldSchedule(client, document);
  return document;
}

const noPrograms = (why: string): Error =>
  new Error(
    `the new programs can't be found: ${why}. Add --program old. Or, to begin again without the work that no "cache" or skipping covers: feitian job submit FILE`,
  );

async function loadSubmittedJob(
  { client, cluster }: Temporal,
  run: WorkflowExecutionDescription,
): Promise<{ job: PreparedJob; present: LocalEdits; wasFresh: boolean }> {
  const { document, wasFresh } = await submittedJob(client, run);
  await assertMayControl(cluster, run.workflowId, document);
  const job = { document, source: run.memo?.source as JobSource | undefined };
  const present = await findLocalEdits(job, cluster.name);
  const { date } = job.document;
  if (present.isEdited)
    say(
      `${job.source!.file} has changed since, but this runs the document as it was. "job retry --with" sets other resources, retries or time limits. The new document repeats all work that no "cache" or skipping covers; to run it: feitian job submit FILE${date ? ` --date ${date}` : ''}`,
    );
  return { job, present, wasFresh };
}

async function askNewOrOld(id: string): Promise<'new' | 'old'> {
  const changed = `the programs of ${id} have changed since they were sent`;
  const chosen = await ask(`${changed}. Run the new or the old ones?`);
  if (chosen === 'new' || chosen === 'old') return chosen;
  throw new UsageError(`${changed}; add --program new, or --program old`);
}
