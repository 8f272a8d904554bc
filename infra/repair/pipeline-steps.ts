/** Reads the steps of a pipeline's run from Temporal's histories. */
import type { Client } from '@temporalio/client';
import type { temporal } from '@temporalio/proto';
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
  return joinSteps(children.map(({ input }) => input));
}

/** The same for the steps that a pipeline's open workflow has begun. Undefined if it has continued as new. */
export async function readBegunSteps({ workflow }: Client, { workflowId, runId }: Execution): Promise<Job | undefined> {
  const events = (await workflow.getHandle(workflowId, runId).fetchHistory()).events!;
  if (events[0]!.workflowExecutionStartedEventAttributes!.continuedExecutionRunId) return undefined;
  return joinSteps(events.flatMap((event) => childInputOf(event) ?? []));
}

function joinSteps(documents: readonly unknown[]): Job | undefined {
  const jobs = documents.map((document) => parseJob(document)).flatMap((parsed) => (parsed.ok ? parsed.job : []));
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
    const input = childInputOf(events[Number(started.initiatedEventId) - 1]!);
    return { workflowId: started.workflowExecution!.workflowId!, runId: started.workflowExecution!.runId!, input };
  });
}

function childInputOf(event: temporal.api.history.v1.IHistoryEvent): unknown {
  const data = event.startChildWorkflowExecutionInitiatedEventAttributes?.input?.payloads?.[0]?.data;
  return data && tryOr(() => JSON.parse(Buffer.from(data).toString()), undefined);
}
