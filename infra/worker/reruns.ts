/** Writes the document for a request that names only an earlier job, with the code of `job retry`, `promote` and `run-again`. */

import { activityInfo } from '@temporalio/activity';
import type { Client, WorkflowExecutionDescription } from '@temporalio/client';
import { activityCaller } from '../../activities/caller.ts';
import { refuse } from '../../activities/fuxi/failures.ts';
import type { RerunServices } from '../../activities/fuxi/plan/prepare-rerun.ts';
import { groupOf } from '../../activities/fuxi/repository/context.ts';
import { withHeartbeats } from '../../activities/heartbeats.ts';
import { FEITIAN_QUEUE } from '../../services/fuxi/contract.ts';
import type { JsonObject } from '../../services/fuxi/core/schedule/job-dates.ts';
import { type RerunKind, type RerunRequest, rerunsIn } from '../../services/fuxi/request-contract.ts';
import { refusalOf } from '../../workflows/rights/decide.ts';
import { jobDocumentOf } from '../operations/existing-job.ts';
import {
  assertMayRetry,
  forNewRun,
  forRetry,
  notEnded,
  RerunRefusal,
  rerunOf,
  submittedJob,
  whyNoSuchTask,
} from '../operations/rerun-job.ts';
import { promotionOf } from '../operations/trials.ts';
import type { Author } from '../temporal/gate-contract.ts';
import { JOB_WORKFLOW_TYPE } from '../temporal/job-schedules.ts';
import { hasEnded } from '../temporal/running-workflows.ts';
import { START } from '../temporal/workflow-access.ts';

type Run = WorkflowExecutionDescription;

const DOCUMENT_OF: Record<RerunKind, (client: Client, run: Run, request: RerunRequest) => Promise<JsonObject>> = {
  async retry(client, run, { from }) {
    assertMayRetry(run, from);
    const { document, wasFresh } = await submittedJob(client, run);
    const mistake = whyNoSuchTask(run.workflowId, document, from);
    if (mistake) throw new RerunRefusal(mistake);
    return forRetry(document, run, { wasFresh, from });
  },
  promote: promotionOf,
  async runAgain(client, run, { fresh }) {
    if (!hasEnded(run.status.name)) throw new RerunRefusal(notEnded(run.workflowId));
    const document = forNewRun((await submittedJob(client, run)).document, run);
    return fresh ? { ...document, fresh } : document;
  },
};

export const createPrepareRerun =
  (client: Client): RerunServices['prepareRerun'] =>
  (request) =>
    withHeartbeats(() => prepare(client, request)).catch((error) => {
      throw error instanceof RerunRefusal ? refuse('InvalidJob', error.message) : error;
    });

async function prepare(client: Client, request: RerunRequest): ReturnType<RerunServices['prepareRerun']> {
  const [rerun] = rerunsIn(request);
  if (!rerun) throw new RerunRefusal('the request names no job');
  const { run, earlier } = await findJob(client, rerun.id, request);
  const document: JsonObject = { ...(await DOCUMENT_OF[rerun.kind](client, run, request)), user: request.user ?? earlier.user };
  // The gate has checked the right on the quota group, and the job checks those on its data. This adds the task queue of a pipeline.
  const caller = activityCaller() as Author | undefined;
  const refusal = caller && refusalOf(caller, START, { type: JOB_WORKFLOW_TYPE, taskQueue: FEITIAN_QUEUE, args: [document] });
  if (refusal) throw refuse('PermissionDenied', `${caller.name} may not run this job: ${refusal}`);
  return { document, source: run.memo?.source, rerunOf: rerunOf(document, run) };
}

/** A job of another quota group is as unknown as one that does not exist. */
async function findJob(client: Client, id: string, { runId, quotaGroup }: RerunRequest): Promise<{ run: Run; earlier: JsonObject }> {
  const handle = client.workflow.getHandle(id, runId);
  const run = await handle.describe().catch((error) => (error.name === 'WorkflowNotFoundError' ? undefined : Promise.reject(error)));
  if (run && run.runId === activityInfo().workflowExecution?.runId)
    throw new RerunRefusal(`this workflow is now the last run of ${id}; add the "runId" of the earlier one`);
  const earlier = run?.type === JOB_WORKFLOW_TYPE ? await jobDocumentOf(client, run) : undefined;
  if (!run || !earlier || groupOf(earlier) !== quotaGroup) throw new RerunRefusal(`there is no job ${id} in the quota group ${quotaGroup}`);
  return { run, earlier };
}
