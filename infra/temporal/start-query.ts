import type { Client, WorkflowHandle } from '@temporalio/client';
import { FEITIAN_QUEUE, FUXI_CODES, type FuxiCode, FuxiError } from '../../services/fuxi/contract.ts';
import type { JobProgress, JobResult } from '../../services/fuxi/progress-contract.ts';
import { ODPS_QUERY, type QueryDocument, type QueryProgress, type RunningQuery } from '../../services/odps/query-contract.ts';
import { explainFailure, failedTaskIn } from './failure.ts';
import { followProgress, queryProgress } from './follow-workflow.ts';

/** For ODPS: starts the workflow that runs a large SQL query as a job. `result` awaits it, reports progress, and cancels it on abort. */
export async function startQuery(client: Client, workflowId: string, document: QueryDocument): Promise<RunningQuery> {
  const handle = await client.workflow.start(ODPS_QUERY, {
    taskQueue: FEITIAN_QUEUE,
    workflowId,
    args: [document],
    staticSummary: document.sql.replace(/\s+/g, ' ').trim().slice(0, 100),
  });
  return {
    async result(signal, onProgress) {
      const cancel = (): void => void handle.cancel().catch(() => {}); // the workflow has already ended
      signal.addEventListener('abort', cancel, { once: true });
      try {
        if (signal.aborted) cancel();
        if (onProgress) await followStages(client, handle, onProgress);
        return (await handle.result()) as JobResult;
      } catch (error) {
        const { type, message } = explainFailure(error);
        if (!(FUXI_CODES as readonly string[]).includes(type)) throw error;
        const { task: stage, facts } = failedTaskIn(error);
        const suggestion = facts?.suggestion;
        throw new FuxiError(type as FuxiCode, message, {
          cause: error,
          details: { ...(stage && { stage }), ...(suggestion && { suggestion }) },
        });
      } finally {
        signal.removeEventListener('abort', cancel);
      }
    },
  };
}

async function followStages(client: Client, handle: WorkflowHandle, onProgress: (progress: JobProgress) => void): Promise<void> {
  await followProgress<QueryProgress>(handle, async ({ job }) => {
    const progress = job && (await queryProgress<JobProgress>(client.workflow.getHandle(job.workflowId, job.runId)));
    if (progress) onProgress(progress);
    return undefined;
  });
}
