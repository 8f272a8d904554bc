/** Reads the steps of a pipeline's run from Temporal's histories. */
import type { Client } from '@temporalio/client';
import { ignoreCodes, tryOr } from '../../services/base/errors.ts';
import { parseJob } from '../../services/fuxi/core/document/document.ts';
import type { Job } from '../../services/fuxi/core/document/job.ts';
import { ignoreNotFound } from '../temporal/paused-work.ts';

export interface Execution {
  workflowId: string;
  runId: string;
}

/** All steps of a run as one job, if Temporal still has them and the user may see them. */
export async function readSteps(client: Client, run: Execution): Promise<Job | undefined> {
  const [workflow] = (await childrenOf(client, run).catch(ignoreCodes('PermissionDenied'))) ?? [];
  const children = (workflow && (await childrenOf(client, workflow))) ?? [];
  const jobs = children.map(({ input }) => parseJob(input)).flatMap((parsed) => (parsed.ok ? parsed.job : []));
  // Linking needs the period, to give appends their batches.
  const base = jobs.find(({ tasks }) => Object.values(tasks).some(({ load }) => load?.append)) ?? jobs[0];
  return base && { ...base, tasks: Object.fromEntries(jobs.flatMap(({ tasks }) => Object.entries(tasks))) };
}

/** Undefined if Temporal no longer has the whole run, or the run has continued as new. */
export async function childrenOf(
  { workflow }: Client,
  { workflowId, runId }: Execution,
): Promise<(Execution & { input: unknown })[] | undefined> {
  const events = (await workflow.getHandle(workflowId, runId).fetchHistory().catch(ignoreNotFound))?.events;
  if (!events?.at(-1)?.workflowExecutionCompletedEventAttributes) return undefined;
  return events.flatMap(({ childWorkflowExecutionStartedEventAttributes: started }) => {
    if (!started) return [];
    const [payload] =
      events[Number(started.initiatedEventId) - 1]!.startChildWorkflowExecutionInitiatedEventAttributes!.input?.payloads ?? [];
    const input = tryOr(() => JSON.parse(Buffer.from(payload?.data ?? []).toString()), undefined);
    return { workflowId: started.workflowExecution!.workflowId!, runId: started.workflowExecution!.runId!, input };
  });
}
