import { setTimeout as delay } from 'node:timers/promises';
import { type WorkflowHandle, WorkflowNotFoundError } from '@temporalio/client';
import { type OtsWorkKind, type OtsWorkProgress, otsWorkflowId } from '../../../services/ots/work-contract.ts';
import { withTemporal, workflowRunUrl } from '../../connect/temporal.ts';
import { describeFailure, explainFailure } from '../../temporal/failure.ts';
import { showProgress } from '../../temporal/follow-workflow.ts';
import { say } from '../../terminal/action.ts';
import { LineDisplay } from '../../terminal/progress-display.ts';
import type { StartedWorkflow } from '../shared/start-workflow.ts';
import { otsWorkLine } from './ots-work-view.ts';

/** The OTS server (frontend) that took the request starts the workflow at once. If it has died, another one starts it within a minute. */
const [NOTICE_AFTER_MS, START_MS_MAX] = [5_000, 90_000];

/**
 * Follows the workflow that an OTS frontend starts for a task such as an export. With `wait`, shows the progress until the workflow ends, and throws
 * if it fails or is cancelled; Ctrl-C leaves it running. @returns the workflow's id and Web UI URL, and with `wait` its last progress
 */
export function followOtsWork(
  kind: OtsWorkKind,
  task: string,
  { dir, wait }: { dir: string; wait: boolean },
): Promise<StartedWorkflow & { progress?: OtsWorkProgress }> {
  return withTemporal(dir, async (client, cluster) => {
    const handle = client.workflow.getHandle(otsWorkflowId(kind, task));
    const runId = await untilStarted(handle);
    const started = { id: handle.workflowId, runId, ui: workflowRunUrl(cluster, handle.workflowId, runId) };
    if (!wait) return started;
    say(`workflow ${started.id}`);
    await showProgress(handle, new LineDisplay<OtsWorkProgress>(process.stderr, otsWorkLine));
    const progress: OtsWorkProgress = await handle.result().catch((error) => {
      throw new Error(describeFailure(explainFailure(error)));
    });
    return { ...started, progress };
  });
}

/** Waits until the workflow exists. @returns its run id */
async function untilStarted(handle: WorkflowHandle): Promise<string> {
  const beganAtMs = performance.now();
  for (let hasNotified = false; ; await delay(100)) {
    try {
      return (await handle.describe()).runId;
    } catch (error) {
      if (!(error instanceof WorkflowNotFoundError)) throw error;
    }
    const waitedMs = performance.now() - beganAtMs;
    if (waitedMs > START_MS_MAX)
      throw new Error(
        `the request is stored, but no frontend has started the workflow ${handle.workflowId} yet; it starts when one runs (see: feitian status)`,
      );
    if (waitedMs > NOTICE_AFTER_MS && !hasNotified) say('waiting for a frontend to start the workflow');
    hasNotified = waitedMs > NOTICE_AFTER_MS;
  }
}
