/**
 * Runs one job document. The JobMaster (core/job-master/job-master.ts) decides each step, and job-steps.ts carries it out. Tasks write to a private
 * directory in Pangu, and one commit makes all outputs visible. README.md in this folder explains retries and backup attempts.
 */
import { continueAsNew, workflowInfo } from '@temporalio/workflow';
import { JobMaster } from '../../services/fuxi/core/job-master/job-master.ts';
import type { JobControls } from '../../services/fuxi/core/job-master/job-state.ts';
import type { JobResult } from '../../services/fuxi/progress-contract.ts';
import { isJobRequest } from '../../services/fuxi/request-contract.ts';
import { errorOf, failureOf } from './job-failure.ts';
import { continueFromRequest } from './job-from-request.ts';
import { setJobHandlers } from './job-handlers.ts';
import { claimOf } from './job-retry.ts';
import { endAsDuplicate, resolveJobStart, validate } from './job-start.ts';
import { carryOut } from './job-steps.ts';
import { showDetails, showPhase, showStep } from './job-view.ts';
import { beginCountingJob } from './metrics.ts';
import { TaskMasters } from './task-masters.ts';
import { mustWaitForUpgrade, waitForUpgrade } from './wait-for-upgrade.ts';

/** @param controls pause and priority settings, carried over when the job restarts itself (continue-as-new) */
export async function fuxiJob(given: unknown, controls?: JobControls): Promise<JobResult> {
  beginCountingJob();
  if (mustWaitForUpgrade()) return await waitForUpgrade(given, controls);
  if (isJobRequest(given)) return await continueFromRequest(given);
  const start = await resolveJobStart(given, { isRestart: controls !== undefined });
  const run = validate(start, controls);
  const masters = new TaskMasters(run);
  showDetails(run);
  setJobHandlers(run, masters);
  if (start.duplicateOf !== undefined) return endAsDuplicate(run, start.duplicateOf);

  const previousRunId = workflowInfo().continuedFromExecutionRunId;
  const master = new JobMaster(run, { document: start.document, claim: claimOf(run), previousRunId });
  while (master.step.kind !== 'end') {
    showStep(run, master.step);
    const event = await carryOut(run, masters, master.step).catch((error) => ({ kind: 'failed', failure: failureOf(error) }) as const);
    master.handle(event, Date.now());
  }

  const { end } = master.step;
  if (end.kind === 'restart') return await continueAsNew<typeof fuxiJob>(end.document, run.state.saveControls());
  showPhase(run, run.state.phase);
  if (end.kind === 'done') return end.result;
  throw errorOf(run, end.failure);
}
