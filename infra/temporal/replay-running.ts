/**
 * Before an upgrade, checks whether this version's workflow code can continue the running workflows, by replaying their histories. If the code takes
 * another path than the history records, the workflow would get stuck.
 */
import { type Client, type HistoryAndWorkflowId, WorkflowNotFoundError } from '@temporalio/client';
import { DefaultLogger, Runtime, Worker } from '@temporalio/worker';
import { messageOf } from '../../services/base/errors.ts';
import { silentLogger } from '../../services/base/log.ts';
import { FEITIAN_QUEUE } from '../../services/fuxi/contract.ts';
import { LARGE_PAYLOADS } from './large-payloads.ts';
import { OPEN_WORKFLOWS_QUERY } from './running-workflows.ts';
import { workflowBundle } from './workflow-bundle.ts';

const FAILURES_SHOWN = 10;

export interface ReplayReport {
  workflows: number;
  failures: { workflowId: string; runId: string; reason: string }[];
}

export async function replayRunning(client: Client, signal: AbortSignal): Promise<ReplayReport> {
  Runtime.install({ logger: new DefaultLogger('ERROR', () => {}) }); // the caller reports the errors
  const replayed: ReplayReport = { workflows: 0, failures: [] };
  const results = Worker.runReplayHistories(
    { workflowBundle: await workflowBundle(silentLogger), dataConverter: { payloadCodecs: [LARGE_PAYLOADS] } },
    histories(client, signal),
  );
  for await (const { workflowId, runId, error } of results) {
    replayed.workflows++;
    if (error) replayed.failures.push({ workflowId, runId, reason: messageOf(error) });
  }
  signal.throwIfAborted();
  return replayed;
}

export function describeReplayFailures(failures: ReplayReport['failures']): string {
  const list = failures.slice(0, FAILURES_SHOWN).map(({ workflowId, runId, reason }) => `  ${workflowId} (${runId}): ${reason}`);
  return [...list, ...(failures.length > list.length ? [`  and ${failures.length - list.length} more`] : [])].join('\n');
}

async function* histories(client: Client, signal: AbortSignal): AsyncGenerator<HistoryAndWorkflowId> {
  for await (const { workflowId, runId, taskQueue } of client.workflow.list({ query: OPEN_WORKFLOWS_QUERY })) {
    if (signal.aborted) return;
    if (taskQueue !== FEITIAN_QUEUE) continue;
    try {
      yield { workflowId, history: await client.workflow.getHandle(workflowId, runId).fetchHistory() };
    } catch (error) {
      if (!(error instanceof WorkflowNotFoundError)) throw error; // deleted since it was listed
    }
  }
}
