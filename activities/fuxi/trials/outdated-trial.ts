/** A trial is outdated when something that it has read or would replace has changed. */

import { ApplicationFailure } from '@temporalio/activity';
import { decodeTask, type EncodedTask } from '../../../services/fuxi/core/document/encoding.ts';
import { isExport, type Job } from '../../../services/fuxi/core/document/job.ts';
import type { FinishedTasks } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { Change } from '../../../services/fuxi/core/record/compare.ts';
import { compareRecord } from '../../../services/fuxi/core/record/compare.ts';
import type { Versions } from '../../../services/fuxi/core/record/dependency.ts';
import { describeChanges } from '../../../services/fuxi/core/record/describe-changes.ts';
import { asJobFailure, refuse } from '../failures.ts';
import { findTaskInputs } from '../inputs/find-task-inputs.ts';
import { withStagedTables } from '../inputs/resolve-task.ts';
import { readStored } from '../plan/store-plan.ts';
import { dataVersions } from '../record/observe-task.ts';
import type { FuxiServices } from '../services.ts';
import { changedTargets, otherRunsOf, type StoredTrial } from './stored-trial.ts';

const outdated = (reason: string): Error =>
  refuse(
    'TrialOutdated',
    `${reason}, so nothing is published; run the trial again. If the job's schedule keeps overtaking it, pause that meanwhile`,
  );

/** A database has no versions, and counts as of the trial's snapshot. */
export async function changedInputs(services: FuxiServices, job: Job, { runId, planned, done }: FinishedTasks): Promise<Change[]> {
  const changed: Change[] = [];
  for (const task of Object.keys(done).map((name) => job.tasks[name]!)) {
    const { fingerprints, foundInputs } = planned[task.name]!;
    const readers = foundInputs ? [task, decodeTask(await readStored<EncodedTask>(services.pangu, foundInputs))] : [task];
    const present: Versions = {};
    for (const reader of readers)
      Object.assign(present, (await findTaskInputs(withStagedTables(services, runId, reader), reader)).observed.versions);
    changed.push(...compareRecord('trial', dataVersions(task, fingerprints), { versions: dataVersions(task, present) }));
  }
  return changed;
}

/** Failures: TrialOutdated, and InputNotFound, which `asOutdated` converts. @param job as `admitJob` returns it */
export async function assertUpToDate(services: FuxiServices, job: Job, trial: StoredTrial): Promise<void> {
  const changed = [...(await changedTargets(services, trial)), ...(await changedInputs(services, job, trial.cleanup.finished!))];
  if (changed.length > 0) throw outdated(`${describeChanges(changed)} since the trial`);
  // An outside target has no version.
  const last = Object.values(job.tasks).some(({ program }) => isExport(program)) && (await otherRunsOf(services).lastSuccessOf(job));
  if (last && last.atMs > trial.publish.lineage.startedAtMs!) throw outdated(`${last.workflowId} has exported since the trial began`);
}

export function asOutdated(error: unknown): never {
  const isOutdated =
    error instanceof ApplicationFailure && ['Conflict', 'OutputChanged', 'KeptOutputLost', 'InputNotFound'].includes(error.type!);
  throw isOutdated ? outdated(error.message) : asJobFailure(error, 'promoting');
}
