/** The three activities of a promotion. Afterwards the trial is a run that has published, whose finished tasks the job takes over. */

import type { Publication } from '../../../services/fuxi/connections-contract.ts';
import { decodeJob, type EncodedJob } from '../../../services/fuxi/core/document/encoding.ts';
import type { Job } from '../../../services/fuxi/core/document/job.ts';
import { undoableMsOf } from '../../../services/fuxi/trials-contract.ts';
import type { Run } from '../../../services/lineage/contract.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import { admitJob } from '../admit/admit-job.ts';
import { removePrivateFiles } from '../clean-up/cleanup-job.ts';
import { refuse } from '../failures.ts';
import { planSecrets } from '../plan/plan-secrets.ts';
import { createPublishJob } from '../publish/publish-job.ts';
import { tasksDigests } from '../record/digests.ts';
import { createIndexOutputs } from '../reuse/keep-outputs.ts';
import { keptScopeOf } from '../reuse/kept-indexes.ts';
import type { FuxiServices } from '../services.ts';
import { asOutdated, assertUpToDate } from './outdated-trial.ts';
import { noTrial, readTrial, removeTrial } from './stored-trial.ts';

interface AdmittedPromotion {
  digest: string;
  /** It has the time of the trial, so the marker of an export protects the rows of later runs. */
  publication: Publication;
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
      !tasksDigests({ ...parsed, trial: true }, job).includes(finished.digest)
    )
      throw refuse(
        'InvalidJob',
        `the document is not that of the trial: it needs the same name, tasks, parameters and "keepReplaced"${job.date ? `, and the date ${run.date}` : ''}`,
      );
    await assertUpToDate(services, job, trial);
    for (const task of Object.values(job.tasks)) if (task.when) await planSecrets(services, job, task);
    if (trial.index) await createIndexOutputs(services)({ ...trial.index, scope: keptScopeOf(job) });
    return { digest: tasksDigests(parsed, job)[0], publication: { runId: run.runId, atMs: startedAtMs! } };
  }

  return {
    /** @returns nothing for the retry of a promotion that may have published. Failures: TrialOutdated, and those of `admitJob`. */
    admitPromotion: (job: EncodedJob): ReturnType<typeof admit> => withHeartbeats(() => admit(decodeJob(job))).catch(asOutdated),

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
      const finished = cleanup && { ...cleanup.finished!, digest, isPublished: true as const, publication };
      if (finished) await withHeartbeats(() => removePrivateFiles(pangu, { ...cleanup, runId, finished }, { mayBeContinued: true }));
      await removeTrial(services, runId);
    },
  };
}
