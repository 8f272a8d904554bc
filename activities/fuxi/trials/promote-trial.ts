/** The three activities of a promotion. Afterwards the trial is like a run that has failed after publishing, and the job takes it over as a retry would. */

import { ApplicationFailure } from '@temporalio/activity';
import type { Publication } from '../../../services/fuxi/connections-contract.ts';
import { isExport, type Job, programFiles } from '../../../services/fuxi/core/document/job.ts';
import type { FinishedTasks } from '../../../services/fuxi/core/plan/planned-job.ts';
import { changedNames, describeChanges } from '../../../services/fuxi/core/reuse/skipping.ts';
import { undoableMsOf } from '../../../services/fuxi/trials-contract.ts';
import type { Run } from '../../../services/lineage/contract.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import { admitJob } from '../admit/admit-job.ts';
import { createCleanupJob } from '../clean-up/cleanup-job.ts';
import { asJobFailure, refuse } from '../failures.ts';
import { findTaskInputs } from '../inputs/task-inputs.ts';
import { planSecrets } from '../plan/plan-secrets.ts';
import { createPublishJob } from '../publish/publish-job.ts';
import { tasksDigest } from '../reuse/finished-tasks.ts';
import { createIndexOutputs } from '../reuse/keep-outputs.ts';
import { keptScopeOf } from '../reuse/kept-indexes.ts';
import type { FuxiServices } from '../services.ts';
import { changedTargets, noTrial, otherRunsOf, readTrial, removeTrial } from './stored-trial.ts';

interface AdmittedPromotion {
  digest: string;
  /** It has the time of the trial, so the marker of an export protects the rows of later runs. */
  publication: Publication;
}

const outdated = (reason: string): Error =>
  refuse(
    'TrialOutdated',
    `${reason}, so nothing is published; run the trial again. If the job's schedule keeps overtaking it, pause that meanwhile`,
  );

/** A database has no versions, and counts as of the trial's snapshot. */
async function changedInputs(services: FuxiServices, job: Job, { planned, done }: FinishedTasks): Promise<string[]> {
  const changed: string[] = [];
  for (const task of Object.keys(done).map((name) => job.tasks[name]!)) {
    const { fingerprints } = await findTaskInputs(services, task);
    changed.push(
      ...changedNames(planned[task.name]!.fingerprints ?? {}, fingerprints).filter((name) => !programFiles(task).includes(name)),
    );
  }
  return changed;
}

export function createPromotion(services: FuxiServices) {
  const { pangu } = services;

  async function admit(parsed: Job): Promise<AdmittedPromotion | undefined> {
    const { job } = await admitJob(services, parsed, parsed);
    const trial = await readTrial(pangu, job.promotes!);
    if (!trial && job.retryOf) return undefined;
    if (trial?.publish.lineage.run.quotaGroup !== job.quotaGroup) throw noTrial();
    const [{ run, undoable, startedAtMs }, finished] = [trial.publish.lineage, trial.cleanup.finished!];
    if (
      run.job !== job.name ||
      (undoable?.forMs ?? 0) !== undoableMsOf(job) ||
      run.date !== (job.date ?? run.date) ||
      finished.digest !== tasksDigest({ ...parsed, trial: true }, job)
    )
      throw refuse(
        'InvalidJob',
        `the document is not that of the trial: it needs the same name, tasks, parameters and "keepReplaced"${job.date ? `, and the date ${run.date}` : ''}`,
      );
    const changed = new Set([...(await changedTargets(services, trial)), ...(await changedInputs(services, job, finished))]);
    if (changed.size > 0) throw outdated(`${describeChanges([...changed])} since the trial`);
    // An outside target has no version.
    const last = Object.values(job.tasks).some(({ program }) => isExport(program)) && (await otherRunsOf(services).lastSuccessOf(job));
    if (last && last.atMs > startedAtMs!) throw outdated(`${last.workflowId} has exported since the trial began`);
    for (const task of Object.values(job.tasks)) if (task.when) await planSecrets(services, job, task);
    if (trial.index) await createIndexOutputs(services)({ ...trial.index, scope: keptScopeOf(job) });
    return { digest: tasksDigest(parsed, job), publication: { runId: run.runId, atMs: startedAtMs! } };
  }

  function asOutdated(error: unknown): never {
    const isOutdated =
      error instanceof ApplicationFailure && ['Conflict', 'OutputChanged', 'KeptOutputLost', 'InputNotFound'].includes(error.type!);
    throw isOutdated ? outdated(error.message) : asJobFailure(error, 'promoting');
  }

  return {
    /** @returns nothing for the retry of a promotion that may have published. Failures: TrialOutdated, and those of `admitJob`. */
    admitPromotion: (job: Job): ReturnType<typeof admit> => withHeartbeats(() => admit(job)).catch(asOutdated),

    /** Idempotent. Failures: TrialOutdated, and those of `publishJob`. */
    async publishTrial({ trialRunId, run }: { trialRunId: string; run: Run }): Promise<void> {
      const trial = await readTrial(pangu, trialRunId);
      if (!trial) throw noTrial();
      const { publish, targets: expected } = trial;
      await createPublishJob(services)({ ...publish, lineage: { ...publish.lineage, run, expected } }).catch(asOutdated);
    },

    /** Idempotent. */
    async endTrial({ publication, digest }: AdmittedPromotion): Promise<void> {
      const { runId } = publication;
      const { cleanup } = (await readTrial(pangu, runId)) ?? {};
      if (cleanup)
        await withHeartbeats(() =>
          createCleanupJob(services)({
            ...cleanup,
            runId,
            failed: true,
            finished: { ...cleanup.finished!, digest, isPublished: true, publication },
          }),
        );
      await removeTrial(services, runId);
    },
  };
}
