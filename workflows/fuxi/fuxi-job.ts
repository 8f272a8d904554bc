/**
 * The JobMaster runs one job document: validate, plan, run, publish, clean up. Tasks write to a private directory in Pangu, and one commit makes all
 * outputs visible. README.md in this folder explains retries and backup attempts.
 */
import { CancellationScope, continueAsNew, isCancellation } from '@temporalio/workflow';
import type { JobControls } from '../../services/fuxi/core/job-master/job-state.ts';
import type { JobResult } from '../../services/fuxi/progress-contract.ts';
import { isJobRequest } from '../../services/fuxi/request-contract.ts';
import { assertStepsAreSafe } from './check-outputs.ts';
import { withOddTypes } from './explain-failure.ts';
import { hasTasksFor, runAfterPublishing, runOnFailure } from './final-tasks.ts';
import { cleanUp, jobFailureOf } from './job-end.ts';
import { continueFromRequest } from './job-from-request.ts';
import { setJobHandlers } from './job-handlers.ts';
import { plan } from './job-plan.ts';
import { publish } from './job-publish.ts';
import { documentForRestart, recordConflict } from './job-restart.ts';
import { claimEarlierRun, earlierRunOf } from './job-retry.ts';
import type { JobRun } from './job-run.ts';
import { endAsDuplicate, resolveJobStart, validate } from './job-start.ts';
import { TASK_KINDS } from './kinds/index.ts';
import { beginCountingJob } from './metrics.ts';
import { runPipeline } from './run-pipeline.ts';
import { runTasks } from './run-tasks.ts';
import { TaskMasters } from './task-masters.ts';
import { mustWaitForUpgrade, waitForUpgrade } from './wait-for-upgrade.ts';
import { sourceOfRun } from './with-source.ts';

const resultOfKinds = (run: JobRun): Partial<JobResult> => Object.assign({}, ...TASK_KINDS.map((kind) => kind.result?.(run)));

/** @param controls pause and priority settings, carried over when the job restarts itself (continue-as-new) */
export async function fuxiJob(document: unknown, controls?: JobControls): Promise<JobResult> {
  beginCountingJob();
  if (mustWaitForUpgrade()) return await waitForUpgrade(document, ...(controls ? [controls] : []));
  if (isJobRequest(document)) return await continueFromRequest(document);
  const start = await resolveJobStart(document, { isRestart: controls !== undefined });
  const run = validate(start, controls);
  const masters = new TaskMasters(run);
  setJobHandlers(run, masters);
  if (start.duplicateOf !== undefined) return endAsDuplicate(run, start.duplicateOf);
  const earlier = earlierRunOf(run);
  if (earlier) await claimEarlierRun(run, earlier);

  let failure: unknown;
  let restartDocument: unknown;
  try {
    await plan(run);
    run.enter('running');
    const returned = await (run.job.pipeline ? runPipeline(run) : runTasks(run, masters));
    await assertStepsAreSafe(run);
    for (const kind of TASK_KINDS) if (kind.beforePublishing) await kind.beforePublishing(run, masters);
    await publish(run, masters);
    if (hasTasksFor(run, 'published')) await runAfterPublishing(run, masters);
    run.state.markDone(Date.now());
    run.enter('done');
    return { ...run.state.result(), ...resultOfKinds(run), ...sourceOfRun(), ...returned };
  } catch (error) {
    failure = recordConflict(run, error);
    restartDocument = documentForRestart(run, start.document, failure);
    if (restartDocument === undefined) {
      failure = await withOddTypes(run, failure);
      if (hasTasksFor(run, 'failed') && !isCancellation(failure)) await runOnFailure(run, masters, failure);
      throw jobFailureOf(run, failure);
    }
  } finally {
    await CancellationScope.nonCancellable(() => cleanUp(run, masters, failure, { willRestart: restartDocument !== undefined }));
  }
  return await continueAsNew<typeof fuxiJob>(restartDocument, run.state.saveControls());
}
